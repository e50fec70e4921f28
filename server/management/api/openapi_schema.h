#pragma once

#include <string_view>

#include "config/yaml/yaml_tree.h"
#include "server/runtime/json/writer.h"

// Expands the short notation of openapi/README.md into JSON Schema. The functions write keywords
// into an object that the caller has opened.

namespace leveret::server::openapi {

// `type` is one word, such as "integer=10", "string?" or "Queue[]".
void write_type(JsonWriter& out, std::string_view type);

// `node` is "TYPE description", a mapping of fields, or a list that holds the schema of its items.
void write_schema(JsonWriter& out, const config::YamlNode& node);

}  // namespace leveret::server::openapi
