# Permissions and rules are evaluated for messages.
leveret_library(model model rule rule/index)
target_link_libraries(leveret_model PUBLIC leveret_config PRIVATE OpenSSL::Crypto PkgConfig::PCRE2)

leveret_library(config COLD . metadata rabbitmq yaml)
target_link_libraries(leveret_config PUBLIC leveret_model leveret_protocol Threads::Threads
                                     PRIVATE yaml-cpp OpenSSL::Crypto SQLite::SQLite3 Boost::headers ZLIB::ZLIB)
