leveret_library(exchange . content persistent)
target_link_libraries(leveret_exchange PUBLIC leveret_config leveret_protocol Boost::headers
                                       PRIVATE simdjson::simdjson)
# Bodies come from peers: On Demand must look for the end of a text that is cut short, and not assert.
set_source_files_properties(content/json_body.cc content/control_message.cc PROPERTIES
                            COMPILE_DEFINITIONS "NDEBUG;SIMDJSON_CHECK_EOF=1" SKIP_PRECOMPILE_HEADERS ON)
