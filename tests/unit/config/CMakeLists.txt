leveret_tests(config leveret_config)
configure_file(${PROJECT_SOURCE_DIR}/config/leveret.example.yaml . COPYONLY)
