#pragma once

#include <string>
#include <vector>

namespace leveret::server {

// Converts the API's definitions to a configuration file that has passed the checks of the loader.
// Adds a line to *warnings for what is left out. Throws std::invalid_argument.
std::string export_as_yaml(const std::string& json, std::vector<std::string>* warnings);

}  // namespace leveret::server
