#pragma once

#include <deque>
#include <string>
#include <vector>

#include "config/yaml/yaml_tree.h"

namespace leveret::config {

// The key `definitions` of a configuration names a file or folder, or a list of them, that RabbitMQ
// has exported, or that has our own sections of definitions. Puts what they hold behind what the
// sections of *root hold, and takes the key away.
//
// A path is relative to the folder of `name`, the file that *root came from. Places in *root point
// to *files, which gets the names of the others. Throws ConfigError.
//
// REQUIRES: list_sections() was called.
void include_definitions(YamlNode* root, const std::string& name, std::deque<std::string>* files,
                         std::vector<std::string>* notices);

}  // namespace leveret::config
