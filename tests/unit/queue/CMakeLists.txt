add_executable(test_queue
  block_cache_test.cc
  consumers_test.cc
  deduplication_test.cc
  delivery_test.cc
  expiry_in_pages_test.cc
  expiry_test.cc
  kept_dead_letters_test.cc
  limits_in_pages_test.cc
  limits_test.cc
  marks_test.cc
  message_headers_test.cc
  message_test.cc
  page_test.cc
  parts_test.cc
  queue_model.cc
  queue_model_test.cc
  ready_pages_test.cc
  returned_pages_test.cc
  script.cc
  settings_test.cc
  store_test.cc
)
target_link_libraries(test_queue PRIVATE leveret_queue GTest::gtest_main rapidcheck)
gtest_discover_tests(test_queue PROPERTIES LABELS unit)
