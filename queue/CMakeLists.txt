leveret_library(queue . * store/*)
target_link_libraries(leveret_queue PUBLIC leveret_config leveret_protocol leveret_flags)

