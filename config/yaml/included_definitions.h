#pragma once

#include <deque>
#include <string>
#include <vector>

#include "config/model/skipped_entry.h"
#include "config/yaml/yaml_tree.h"

namespace leveret::config {

// The ConfigurationFinding::trouble for a `definitions` directory that has nothing to load.
inline constexpr const char* kDefinitionsEmpty = "definitions_empty";

// Returns what a load records under list_input_key(), as if the directory also had the file
// `added`.
std::string list_directory(const std::string& path, const std::string& added = "");

// Like include_definitions(), for the key `include` and Leveret's own YAML files. They may use
// variables, and get the same checks as the main file.
void include_yaml_files(YamlNode* root, const std::string& name, std::deque<std::string>* files,
                        std::vector<std::string>* notices);

// Loads the files that the key `definitions` names: a file, a folder, or a list of them. Each file
// is a RabbitMQ export or has Leveret's own sections of definitions. Their items are appended to
// the sections of *root, and the key is removed.
//
// A path is relative to the folder of `name`, the file that *root came from. *files gets the names
// of the loaded files, and the positions in *root point to those names. Throws ConfigError.
//
// REQUIRES: list_sections() was called.
// Returns the named directories that have no .json file.
std::vector<std::string> include_definitions(YamlNode* root, const std::string& name,
                                             std::deque<std::string>* files,
                                             std::vector<std::string>* notices,
                                             std::vector<SkippedEntry>* skipped);

}  // namespace leveret::config
