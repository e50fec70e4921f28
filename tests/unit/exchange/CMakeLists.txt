leveret_tests(exchange leveret_exchange ZLIB::ZLIB)
test_batch(deduplication delayed destination_collector destination_set headers like mqtt_filters
           ordered_destinations persistent_map route_builder)
test_batch(compressed_body one_destination router routing_slip rule_advice rule_index rule_model rule
           rule_work snapshot_threads topic_trie)
