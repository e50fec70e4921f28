leveret_tests(server leveret_server SQLite::SQLite3)
