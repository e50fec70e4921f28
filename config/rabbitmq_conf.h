#pragma once

#include <deque>
#include <set>
#include <string>
#include <vector>

#include "config/yaml_tree.h"

namespace leveret::config {

// Whether the text, as decode_yaml() gives it, is a rabbitmq.conf: lines with KEY = VALUE.
bool is_rabbitmq_conf(const std::string& text);

// The same settings as a configuration of ours. *notices gets a line for each that has no meaning
// here. Throws ConfigError for a line that is no setting, and where every listener is closed.
// Its drop-ins are read, too, and of a key the last value holds. Places point into *files.
YamlNode parse_rabbitmq_conf(const std::string& text, const std::string& name,
                             std::deque<std::string>* files, std::vector<std::string>* notices);

// The files conf.d/*.conf beside one that is called rabbitmq.conf, which need not exist itself.
std::set<std::string> rabbitmq_drop_ins(const std::string& name);

}  // namespace leveret::config
