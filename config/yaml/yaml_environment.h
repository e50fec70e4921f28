#pragma once

#include <string>
#include <vector>

#include "config/yaml/yaml_tree.h"

// What a configuration takes from outside its file: variables of the environment, the home
// directory, files with passwords.
namespace leveret::config {

// Replaces ${NAME}, and ${NAME:-DEFAULT} for variables that are unset or empty, in all values, not
// in keys. $${ stands for ${, and every other $ for itself. What came in stays one value, whatever
// it holds. *notices gets a line for what looks like a variable and is none. Throws ConfigError for
// a variable that is not set and has no default.
void expand_variables(YamlNode* root, const std::string& name, std::vector<std::string>* notices);

// ~, ~/x and ~USER/x as the shell reads them; all else as it is. Empty if the home directory is not
// known.
std::string expand_home(const std::string& path);

// What a small regular file holds, without a line end at its end. `path` is relative to the folder
// of `configuration`. Empty, and *error ("No such file or directory"), if there is nothing.
std::string read_secret_file(const std::string& path, const std::string& configuration,
                             std::string* error);

}  // namespace leveret::config
