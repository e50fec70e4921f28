leveret_library(protocol . amqp10 base base/persistent mqtt stomp)
target_link_libraries(leveret_protocol PUBLIC leveret_flags Boost::headers)
# For base/base64.cc and base/crypto.cc.
target_link_libraries(leveret_protocol PRIVATE OpenSSL::Crypto)
