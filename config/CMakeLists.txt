leveret_library(config . metadata model rabbitmq rule yaml)
target_link_libraries(leveret_config PUBLIC leveret_protocol Threads::Threads
                                     PRIVATE yaml-cpp OpenSSL::Crypto PkgConfig::PCRE2 SQLite::SQLite3
                                             Boost::headers)
