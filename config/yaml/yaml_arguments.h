#pragma once

#include <string>
#include <vector>

#include "config/yaml/yaml_tree.h"

namespace leveret::config {

// Inside `arguments` of queues, exchanges and bindings, and `definition` of policies, values keep
// the type that they are written with. Those that RabbitMQ wants as milliseconds, bytes, counts,
// switches or words may be written as everywhere else: x-message-ttl: 60s. Replaces them by what
// RabbitMQ wants. *notices gets a line for each unknown argument that is spelt nearly as a known
// one.
//
// REQUIRES: list_sections() was called. Throws ConfigError.
void read_known_arguments(YamlNode* root, const std::string& file,
                          std::vector<std::string>* notices);

}  // namespace leveret::config
