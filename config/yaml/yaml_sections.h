#pragma once

#include <string>

#include "config/yaml/yaml_tree.h"

namespace leveret::config {

// A section of definitions may be written as a list of names, as a mapping by name, or as one entry
// without a list. This converts every form to a list of mappings, with the name under the key
// `name`. Throws ConfigError.
void list_sections(YamlNode* root, const std::string& file);

}  // namespace leveret::config
