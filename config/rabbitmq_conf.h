#pragma once

#include <string>
#include <vector>

#include "config/yaml_tree.h"

namespace leveret::config {

// Whether the text, as decode_yaml() gives it, is a rabbitmq.conf: lines with KEY = VALUE.
bool is_rabbitmq_conf(const std::string& text);

// The same settings as a configuration of ours. *notices gets a line for each that has no meaning
// here. Throws ConfigError for a line that is no setting, and where every listener is closed.
YamlNode parse_rabbitmq_conf(const std::string& text, const std::string& name,
                             std::vector<std::string>* notices);

}  // namespace leveret::config
