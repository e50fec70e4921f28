add_executable(test_exchange
  consistent_hash_test.cc
  deduplication_test.cc
  delayed_test.cc
  destination_collector_test.cc
  destination_set_test.cc
  headers_test.cc
  naive_router.cc
  naive_rule.cc
  one_destination_test.cc
  ordered_destinations_test.cc
  persistent_map_test.cc
  route_allocation_test.cc
  route_builder_test.cc
  router_model_test.cc
  router_test.cc
  rule_model_test.cc
  rule_test.cc
  snapshot_threads_test.cc
  topic_trie_test.cc
)
target_link_libraries(test_exchange PRIVATE leveret_exchange GTest::gtest_main rapidcheck
                                            Threads::Threads)
gtest_discover_tests(test_exchange PROPERTIES LABELS unit)
