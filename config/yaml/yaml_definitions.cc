#include "config/yaml/yaml_definitions.h"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/model/link_passwords.h"
#include "config/model/uri_options.h"
#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/config_check.h"
#include "config/yaml/definition_reader.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_users.h"

namespace leveret::config {

namespace {

constexpr const char* kDefaultVhost = "/";

// vhost and name.
using ObjectKey = std::pair<std::string, std::string>;

// Reads the sections in the order in which later ones refer to earlier ones.
class DefinitionsReader final : private DefinitionReader {
 public:
  DefinitionsReader(const YamlFields& top, std::vector<std::string>* notices,
                    DefinitionSources* sources)
      : top_(top), notices_(notices), sources_(*sources) {}

  Definitions read() {
    read_vhosts();
    read_users();
    read_permissions();
    read_topic_permissions();
    read_policies("policies", /*operators=*/false, &out_.policies);
    read_policies("operator_policies", /*operators=*/true, &out_.operator_policies);
    read_exchanges();
    read_queues();
    read_bindings();
    for (const LinkSection& section : kLinkSections) read_link_parameters(section);
    return std::move(out_);
  }

 private:
  void note_included(std::string_view section, const YamlNode& item) {
    if (item.place.file == nullptr) return;
    const auto text = [&item](const char* key, const std::string& otherwise = "") {
      const YamlNode* value = value_of(item, key);
      return value == nullptr ? otherwise : value->text;
    };
    const std::string name = section == "bindings" ? text("source") + " " + text("destination") +
                                                         " " + text("routing_key")
                                                   : text("name", text("user", item.text));
    out_.included_from[{std::string(section), text("vhost", "/"), name}] = *item.place.file;
  }

  template <typename Read>
  void each_item(std::string_view section, Read read_item) {
    const auto value = top_.find(section);
    if (!value) return;
    places_.clear();
    std::vector<YamlValue> items;
    ConfigCheck::attempt([&] { items = value->items(); });
    for (const YamlValue& item : items) {
      note_included(section, item.node());
      const auto read_one = [&] { read_item(item); };
      try {
        if (item.node().foreign) {
          ConfigCheck::without_recording(read_one);
        } else if (!ConfigCheck::attempt(read_one)) {
          if (const YamlNode* name = value_of(item.node(), "name"))
            invalid_.emplace(section, name->text);
        }
      } catch (const ConfigError& error) {
        if (!item.node().foreign) throw;
        notices_->push_back(std::string(error.what()) + "; it is left out");
        // The first of two entries is in effect, such as one of the YAML file.
        if (!std::exchange(is_duplicate_, false))
          sources_.skipped.push_back(skipped_entry(section, item.node(), item.file()));
      }
    }
  }

  const VhostDefinition* find_vhost(const std::string& name) const override {
    static const VhostDefinition kInvalid;
    if (invalid_.contains({"vhosts", name})) return &kInvalid;
    const auto at = vhosts_.find(name);
    return at == vhosts_.end() ? nullptr : &out_.vhosts[at->second];
  }
  bool has_user(const std::string& name) const override {
    return users_.contains(name) || invalid_.contains({"users", name});
  }
  bool has_queue(const std::string& vhost, const std::string& name) const override {
    return queues_.contains({vhost, name}) || invalid_.contains({"queues", name});
  }
  const ExchangeDefinition* find_exchange(const std::string& vhost,
                                          const std::string& name) const override {
    static const ExchangeDefinition kInvalid;
    if (invalid_.contains({"exchanges", name})) return &kInvalid;
    const auto at = exchanges_.find({vhost, name});
    return at == exchanges_.end() ? nullptr : &out_.exchanges[at->second];
  }
  bool tolerates(const YamlValue& value, const std::string& problem) const override {
    // The problem may repeat the value, which may be a secret.
    notices_->push_back(value.located((value.node().secret ? "the value is invalid" : problem) +
                                      "; it has no effect until you correct it"));
    return true;
  }

  // Fails if an earlier item of the section has the same identity.
  void require_unique(const YamlValue& item, std::vector<std::string> identity,
                      const std::string& what) {
    const auto [first, is_new] = places_.emplace(std::move(identity), item.node().place);
    if (is_new) return;
    is_duplicate_ = item.node().foreign;
    const YamlPlace place = first->second;
    const std::string& file = place.file == nullptr ? item.file() : *place.file;
    const std::string other = ", first at " + file + ":" + std::to_string(place.line);
    item.fail(what + " appears twice" + (place.file == item.node().place.file ? "" : other) +
              "; expected it once");
  }

  void read_vhosts();
  void read_users();
  void read_permissions();
  void read_topic_permissions();
  void read_policies(std::string_view key, bool operators, std::vector<PolicyDefinition>* out);
  void read_exchanges();
  void read_queues();
  void read_bindings();
  void read_link_parameters(const LinkSection& section);

  const YamlFields& top_;
  std::vector<std::string>* const notices_;
  DefinitionSources& sources_;
  Definitions out_;
  // The two maps have indexes into out_.
  std::map<std::string, std::size_t> vhosts_;
  std::map<ObjectKey, std::size_t> exchanges_;
  std::set<std::string> users_;
  std::set<ObjectKey> queues_;
  std::map<std::vector<std::string>, YamlPlace> places_;  // of the current section, by identity
  bool is_duplicate_ = false;                             // why the current item has failed
  // Section and name of the items that a check has refused. A reference to one is no further error.
  std::set<std::pair<std::string_view, std::string>> invalid_;
};

void DefinitionsReader::read_vhosts() {
  each_item("vhosts", [&](const YamlValue& item) {
    VhostDefinition vhost = read_vhost(item);
    require_unique(item, {vhost.name}, "vhost '" + vhost.name + "'");
    vhosts_.emplace(vhost.name, out_.vhosts.size());
    out_.vhosts.push_back(std::move(vhost));
  });
  if (top_.find("vhosts")) return;
  VhostDefinition vhost;
  vhost.name = kDefaultVhost;
  vhost.description = "Default virtual host";
  vhost.built_in = true;
  vhosts_.emplace(vhost.name, out_.vhosts.size());
  out_.vhosts.push_back(std::move(vhost));
}

void DefinitionsReader::read_users() {
  each_item("users", [&](const YamlValue& item) {
    UserDefinition user = read_user(item);
    require_unique(item, {user.name}, "user '" + user.name + "'");
    users_.insert(user.name);
    out_.users.push_back(std::move(user));
    sources_.users.push_back(item);
  });
  if (top_.find("users")) return;
  out_.users.push_back(default_user());
  users_.insert(out_.users.back().name);
}

void DefinitionsReader::read_permissions() {
  std::set<ObjectKey> seen;
  each_item("permissions", [&](const YamlValue& item) {
    PermissionDefinition permission = read_permission(item);
    require_unique(
        item, {permission.user, permission.vhost},
        "the permission of user '" + permission.user + "' in vhost '" + permission.vhost + "'");
    seen.emplace(permission.user, permission.vhost);
    out_.permissions.push_back(std::move(permission));
  });
  if (top_.find("users")) return;
  // The default user may do everything, unless the file says otherwise for a vhost.
  for (const VhostDefinition& vhost : out_.vhosts) {
    if (seen.contains({kDefaultUserName, vhost.name})) continue;
    out_.permissions.push_back({kDefaultUserName, vhost.name, ".*", ".*", ".*", true});
  }
}

void DefinitionsReader::read_topic_permissions() {
  each_item("topic_permissions", [&](const YamlValue& item) {
    TopicPermissionDefinition permission = read_topic_permission(item);
    require_unique(item, {permission.user, permission.vhost, permission.exchange},
                   "the topic permission of user '" + permission.user + "' for exchange '" +
                       permission.exchange + "' in vhost '" + permission.vhost + "'");
    out_.topic_permissions.push_back(std::move(permission));
  });
}

void DefinitionsReader::read_policies(std::string_view key, bool operators,
                                      std::vector<PolicyDefinition>* out) {
  each_item(key, [&](const YamlValue& item) {
    PolicyDefinition policy = read_policy(item, operators);
    require_unique(item, {policy.vhost, policy.name},
                   "policy '" + policy.name + "' in vhost '" + policy.vhost + "'");
    out->push_back(std::move(policy));
    (operators ? sources_.operator_policies : sources_.policies).push_back(item);
  });
}

void DefinitionsReader::read_exchanges() {
  each_item("exchanges", [&](const YamlValue& item) {
    ExchangeDefinition exchange = read_exchange(item);
    require_unique(item, {exchange.vhost, exchange.name},
                   "exchange '" + exchange.name + "' in vhost '" + exchange.vhost + "'");
    exchanges_.emplace(ObjectKey{exchange.vhost, exchange.name}, out_.exchanges.size());
    out_.exchanges.push_back(std::move(exchange));
    sources_.exchanges.push_back(item);
  });
}

void DefinitionsReader::read_queues() {
  each_item("queues", [&](const YamlValue& item) {
    QueueDefinition queue = read_queue(item);
    require_unique(item, {queue.vhost, queue.name},
                   "queue '" + queue.name + "' in vhost '" + queue.vhost + "'");
    queues_.emplace(queue.vhost, queue.name);
    out_.queues.push_back(std::move(queue));
    sources_.queues.push_back(item);
  });
}

void DefinitionsReader::read_link_parameters(const LinkSection& section) {
  each_item(section.key, [&](const YamlValue& item) {
    ParameterDefinition parameter = read_link_parameter(item, section);
    require_unique(item, {parameter.vhost, parameter.name},
                   std::string(section.noun) + " '" + parameter.name + "'");
    // The file was made from an export, so the last applied version has the password.
    if (has_masked_password(protocol::FieldTable(parameter.value))) {
      notices_->push_back(item.located("has the placeholder " + std::string(kMaskedPassword) +
                                       ", and is left out; put the real password in"));
      sources_.skipped.push_back(skipped_entry(section.key, item.node(), item.file()));
      return;
    }
    if (const std::string warning = uri_option_warning(parameter); !warning.empty())
      notices_->push_back(item.located(warning));
    if (item.node().foreign)
      out_.exported_parameters.insert({parameter.vhost, parameter.component, parameter.name});
    out_.parameters.push_back(std::move(parameter));
  });
}

void DefinitionsReader::read_bindings() {
  each_item("bindings", [&](const YamlValue& item) {
    BindingDefinition binding = read_binding(item);
    require_unique(item,
                   {binding.vhost, binding.source, binding.destination,
                    binding.destination_kind == DestinationKind::kQueue ? "queue" : "exchange",
                    binding.routing_key, binding.arguments},
                   "the binding of '" + binding.destination + "' to '" + binding.source +
                       "' with key '" + binding.routing_key + "'");
    out_.bindings.push_back(std::move(binding));
    sources_.bindings.push_back(item);
  });
}

}  // namespace

Definitions read_definitions(const YamlFields& top, std::vector<std::string>* notices,
                             DefinitionSources* sources) {
  DefinitionSources unused;
  return DefinitionsReader(top, notices, sources != nullptr ? sources : &unused).read();
}

}  // namespace leveret::config
