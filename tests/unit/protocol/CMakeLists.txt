leveret_tests(protocol leveret_protocol)
set_source_files_properties(methods_test.cc PROPERTIES COMPILE_DEFINITIONS
  LEVERET_METHOD_TABLE="${CMAKE_CURRENT_SOURCE_DIR}/method_table.txt")
