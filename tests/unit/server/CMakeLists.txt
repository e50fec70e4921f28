leveret_tests(server leveret_server leveret_fake_disk SQLite::SQLite3)
