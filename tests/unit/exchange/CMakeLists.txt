leveret_tests(exchange leveret_exchange)
test_batch(deduplication delayed destination_collector destination_set headers like
           ordered_destinations persistent_map route_builder)
test_batch(one_destination router rule_model rule rule_work snapshot_threads topic_trie)
