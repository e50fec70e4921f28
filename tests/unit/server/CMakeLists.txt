leveret_tests(server leveret_server)
