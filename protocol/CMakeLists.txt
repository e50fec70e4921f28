leveret_library(protocol . base)
target_link_libraries(leveret_protocol PUBLIC leveret_flags Boost::headers)
