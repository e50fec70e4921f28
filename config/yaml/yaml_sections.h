#pragma once

#include <string>

#include "config/yaml/yaml_tree.h"

namespace leveret::config {

// Sections of definitions may be written as a list of names, as a mapping by name, or as one entry
// without a list. Makes all of them lists of mappings, those with names with the key `name`. Throws
// ConfigError.
void list_sections(YamlNode* root, const std::string& file);

}  // namespace leveret::config
