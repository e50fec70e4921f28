#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/yaml/yaml_tree.h"

namespace leveret::config {

std::vector<std::string_view> exchange_argument_names();

// Converts the known `arguments` of queues, exchanges and bindings, and the `definition` of
// policies, to the values that RabbitMQ expects. Durations, sizes, counts, switches and words may
// then be written as everywhere else in the file, such as x-message-ttl: 60s. Other values keep the
// type that they are written with. *notices gets a line for each unknown argument that resembles a
// known one.
//
// REQUIRES: list_sections() was called. Throws ConfigError.
void read_known_arguments(YamlNode* root, const std::string& file,
                          std::vector<std::string>* notices);

}  // namespace leveret::config
