#pragma once

#include <string>
#include <vector>

#include "config/yaml/yaml_tree.h"

// Values that a configuration takes from outside its file: environment variables, the home
// directory, and password files.
namespace leveret::config {

// Replaces ${NAME} and ${NAME:-DEFAULT} in all values, but not in keys. The default applies if the
// variable is unset or empty. $${ stands for ${, and every other $ for itself. A variable's text is
// never parsed as YAML. *notices gets a line for text that only looks like a variable. Throws
// ConfigError for a variable that is not set and has no default.
void expand_variables(YamlNode* root, const std::string& name, std::vector<std::string>* notices);

// Expands ~, ~/x and ~USER/x as the shell does, and returns other paths unchanged. Returns an empty
// text if the home directory is not known.
std::string expand_home(const std::string& path);

// Returns the contents of a small regular file without the final line end. `path` is relative to
// the folder of `configuration`. After a failure the result is empty and *error has the reason.
std::string read_secret_file(const std::string& path, const std::string& configuration,
                             std::string* error);

}  // namespace leveret::config
