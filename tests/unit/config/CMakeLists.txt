leveret_tests(config leveret_config)
set_source_files_properties(yaml_loader_test.cc PROPERTIES COMPILE_DEFINITIONS
  LEVERET_EXAMPLE_YAML="${CMAKE_CURRENT_SOURCE_DIR}/../../../config/leveret.example.yaml")
