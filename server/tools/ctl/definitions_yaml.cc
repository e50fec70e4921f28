#include "server/tools/ctl/definitions_yaml.h"

#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/yaml_arguments.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_sections.h"
#include "server/runtime/json/yaml_export.h"
#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {
namespace {

using config::YamlNode;

// A configuration file may leave the vhost out, but the API needs it.
void add_default_vhosts(YamlNode* root) {
  YamlNode vhost;
  vhost.kind = YamlNode::Kind::kScalar;
  vhost.text = "/";
  for (config::YamlEntry& section : root->entries) {
    if (section.key == "users" || section.key == "vhosts") continue;
    for (YamlNode& item : section.value.items) {
      if (!config::has_key(item, "vhost")) item.entries.push_back({"vhost", item.place, vhost});
    }
  }
}

}  // namespace

std::string definitions_as_yaml(const std::string& json, std::vector<std::string>* warnings) {
  try {
    return server::export_as_yaml(json, warnings);
  } catch (const std::invalid_argument& error) {
    throw Failure(EX_DATAERR, error.what());
  }
}

std::string definitions_as_json(const std::string& yaml, const std::string& name,
                                std::vector<std::string>* warnings) {
  YamlNode root = config::parse_yaml(yaml, name, warnings);
  config::drop_templates(&root);
  if (root.kind != YamlNode::Kind::kMap || !config::has_only_definitions(root)) {
    throw Failure(EX_DATAERR, name +
                                  " must have only definitions, such as queues and users. "
                                  "To apply a configuration file, use `reload`.");
  }
  config::expand_variables(&root, name, warnings);
  config::list_sections(&root, name);
  config::read_known_arguments(&root, name, warnings);
  add_default_vhosts(&root);
  return server::to_json(protocol::FieldTable(config::YamlValue(name, root, "").table()));
}

}  // namespace leveret::ctl
