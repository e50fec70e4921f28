leveret_tests(protocol leveret_protocol)
set_source_files_properties(methods_test.cc PROPERTIES COMPILE_DEFINITIONS
  LEVERET_METHOD_TABLE="${CMAKE_CURRENT_SOURCE_DIR}/method_table.txt")
test_batch(channel_fsm connection_error connection_fsm deduplication_value erlang_text field_table field_value frame
           properties sasl)
test_batch(fsm_script mqtt shared_map utf8 whole_publish wire)
