#pragma once

#include <string>
#include <vector>

#include "config/model/definitions.h"
#include "config/model/skipped_entry.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config {

// The YAML items that definitions were read from, at the same indexes as in Definitions. The
// default user has no item. The values are valid as long as the YAML tree.
struct DefinitionSources {
  std::vector<YamlValue> users, policies, operator_policies, exchanges, queues, bindings;
  std::vector<SkippedEntry> skipped;
};

// Reads the sections of definitions, checks their references to each other, and fills in
// the defaults. Throws ConfigError. An invalid item of a RabbitMQ export is skipped with a notice.
Definitions read_definitions(const YamlFields& top, std::vector<std::string>* notices,
                             DefinitionSources* sources = nullptr);

}  // namespace leveret::config
