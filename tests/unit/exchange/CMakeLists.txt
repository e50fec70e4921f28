leveret_tests(exchange leveret_exchange ZLIB::ZLIB)
