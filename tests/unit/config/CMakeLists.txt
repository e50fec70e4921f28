leveret_tests(config leveret_config)
set_source_files_properties(yaml/yaml_loader_test.cc PROPERTIES COMPILE_DEFINITIONS
  LEVERET_EXAMPLE_YAML="${CMAKE_CURRENT_SOURCE_DIR}/../../../config/leveret.example.yaml")
test_batch(model/access model/arguments metadata/metadata_database metadata/metadata_model
           model/password model/pattern model/policy_keys model/policy rabbitmq/rabbitmq_conf)
test_batch(model/exchange_rules metadata/metadata_migration rabbitmq/rabbitmq_files yaml/yaml_cluster
           yaml/yaml_definition_errors yaml/yaml_environment yaml/yaml_errors yaml/yaml_forms
           yaml/definition_warnings model/federation_settings)
