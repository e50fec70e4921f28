leveret_tests(protocol leveret_protocol)
configure_file(method_table.txt . COPYONLY)
