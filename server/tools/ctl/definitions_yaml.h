#pragma once

#include <string>
#include <vector>

// Converts between the API's definitions and the sections of a configuration file. Both functions
// add a line to *warnings for what needs attention, and throw std::runtime_error.

namespace leveret::ctl {

// The result has passed the checks of the configuration loader.
std::string definitions_as_yaml(const std::string& json, std::vector<std::string>* warnings);

// Replaces variables, as the loader does. `name` stands for the file in messages.
std::string definitions_as_json(const std::string& yaml, const std::string& name,
                                std::vector<std::string>* warnings);

}  // namespace leveret::ctl
