leveret_library(protocol .)
target_link_libraries(leveret_protocol PUBLIC leveret_flags Boost::headers)
