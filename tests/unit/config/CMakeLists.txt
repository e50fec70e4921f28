leveret_tests(config leveret_config)
set_source_files_properties(yaml_loader_test.cc PROPERTIES COMPILE_DEFINITIONS
  LEVERET_EXAMPLE_YAML="${CMAKE_CURRENT_SOURCE_DIR}/../../../config/leveret.example.yaml")
test_batch(access arguments metadata_damage metadata_database metadata_model password pattern policy_keys policy
           rabbitmq_conf)
test_batch(exchange_rules metadata_migration rabbitmq_files shared_map yaml_cluster yaml_definition_errors
           yaml_environment yaml_errors yaml_forms)
