leveret_library(exchange . content types)
target_link_libraries(leveret_exchange PUBLIC leveret_config leveret_protocol leveret_simdjson Boost::headers
                                       PRIVATE ZLIB::ZLIB)

# The sources that use simdjson need macros of their own. Bodies come from peers: On Demand must look
# for the end of a text that is cut short, and not assert.
add_library(leveret_simdjson STATIC)
target_compile_definitions(leveret_simdjson PRIVATE NDEBUG SIMDJSON_CHECK_EOF=1)
target_link_libraries(leveret_simdjson PUBLIC leveret_exchange PRIVATE simdjson::simdjson)
compile_in_batches(leveret_simdjson content/json_body.cc content/control_message.cc)
