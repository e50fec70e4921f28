#pragma once

#include "config/model/definitions.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config {

// The keys of the top level that describe what the broker serves (the others are Settings).
// Fills in "/" and guest where no vhosts and users are given, and checks that names are unique and
// that what is referred to is there. Throws ConfigError.
// *notices gets a line for each foreign item that is left out.
Definitions read_definitions(const YamlFields& top, std::vector<std::string>* notices);

}  // namespace leveret::config
