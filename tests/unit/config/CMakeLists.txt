add_executable(test_config
  access_test.cc
  arguments_test.cc
  effective_policy_test.cc
  exchange_rules_test.cc
  metadata_damage_test.cc
  metadata_migration_test.cc
  metadata_model_test.cc
  metadata_database_test.cc
  password_test.cc
  pattern_test.cc
  policy_keys_test.cc
  policy_test.cc
  rabbitmq_files_test.cc
  yaml_definition_errors_test.cc
  yaml_environment_test.cc
  yaml_errors_test.cc
  yaml_forms_test.cc
  yaml_loader_test.cc
  yaml_slips_test.cc
)
target_link_libraries(test_config PRIVATE leveret_config GTest::gtest_main rapidcheck)
target_compile_definitions(test_config PRIVATE
  LEVERET_EXAMPLE_YAML="${CMAKE_CURRENT_SOURCE_DIR}/../../../config/leveret.example.yaml")
gtest_discover_tests(test_config PROPERTIES LABELS unit)
