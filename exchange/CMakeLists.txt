add_library(leveret_exchange STATIC
  binding.cc
  binding_index.cc
  consistent_hash.cc
  content/content_matcher.cc
  content/control_message.cc
  content/index_paths.cc
  content/json_body.cc
  content/message_fields.cc
  content/rule_index.cc
  content/rule_register.cc
  content/subscription.cc
  deduplication.cc
  deduplication_cache.cc
  delayed.cc
  destination_collector.cc
  destination_set.cc
  direct.cc
  exchange_type.cc
  fanout.cc
  header_condition.cc
  headers.cc
  matcher.cc
  modulus_hash.cc
  mqtt_topic.cc
  ordered_destinations.cc
  persistent/hash.cc
  random.cc
  route_builder.cc
  route_snapshot.cc
  route_tables.cc
  router.cc
  topic.cc
  topic_trie.cc
)
target_link_libraries(leveret_exchange PUBLIC leveret_config leveret_protocol Boost::headers
                                       PRIVATE simdjson::simdjson)
# Bodies come from peers: On Demand must look for the end of a text that is cut short, and not assert.
set_source_files_properties(content/json_body.cc content/control_message.cc PROPERTIES
                            COMPILE_DEFINITIONS "NDEBUG;SIMDJSON_CHECK_EOF=1")
