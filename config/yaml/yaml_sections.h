#pragma once

#include <string>
#include <string_view>

#include "config/yaml/yaml_tree.h"

namespace leveret::config {

// Whether this top-level key declares objects, as `queues` does, and not settings.
bool is_definition_section(std::string_view key);

// Removes the top-level keys that begin with x-. They hold anchors, as in compose files.
void drop_templates(YamlNode* root);

// A section of definitions may be written as a list of names, as a mapping by name, or as one entry
// without a list. This converts every form to a list of mappings, with the name under the key
// `name`. Throws ConfigError.
void list_sections(YamlNode* root, const std::string& file);

}  // namespace leveret::config
