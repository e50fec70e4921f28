leveret_tests(queue leveret_queue)
test_batch(block_cache consumers deduplication delivery expiry_in_pages expiry kept_dead_letters limits_in_pages
           limits marks balance sparse_seq_set loose_entries)
test_batch(message_headers message page parts queue_model ready_pages returned_pages settings store)
test_batch(selection selection_model fair_delivery amqp10_message)
