#include "server/tools/ctl/migrate/definition_set.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <string_view>

#include "config/rabbitmq/subscription_queues.h"
#include "exchange/types/mqtt_binding.h"
#include "exchange/types/mqtt_filters.h"
#include "protocol/base/crypto.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"

namespace leveret::ctl::migration {
namespace {

struct SectionWords {
  const char* key;
  const char* noun;
};
constexpr auto kSectionWords =
    std::to_array<SectionWords>({{"vhosts", "vhost"},
                                 {"users", "user"},
                                 {"permissions", "permission"},
                                 {"topic_permissions", "topic permission"},
                                 {"policies", "policy"},
                                 {"parameters", "parameter"},
                                 {"global_parameters", "global parameter"},
                                 {"queues", "queue"},
                                 {"exchanges", "exchange"},
                                 {"bindings", "binding"}});

// The same text for every order of the keys, at any depth.
std::string sorted_text_of(protocol::FieldTable table) {
  std::vector<std::string> entries;
  for (const auto& [key, value] : table) {
    entries.push_back(server::to_json(key) +
                      (value.table() ? sorted_text_of(protocol::FieldTable(value.payload))
                                     : server::to_json(value)));
  }
  std::sort(entries.begin(), entries.end());
  return fmt::format("{{{}}}", fmt::join(entries, ","));
}

DefinitionId id_from_names(Section section, const std::vector<std::string>& names) {
  return {section, encode_hex(sha256(server::to_json(names)).substr(0, 8))};
}

// The import joins the two queues of an MQTT session.
std::string joined_queue_name(const std::string& name) {
  return config::mqtt_session_queue_for(name).value_or(name);
}

bool binds_queue(const JsonFields& binding) {
  return binding.text_or("destination_type", "queue") == "queue";
}

// The names in the object's path.
std::vector<std::string> path_names_of(Section section, const JsonFields& row) {
  switch (section) {
    case Section::kVhosts:
    case Section::kUsers:
    case Section::kGlobalParameters:
      return {row.text("name")};
    case Section::kPermissions:
      return {row.text("vhost"), row.text("user")};
    case Section::kTopicPermissions:
      return {row.text("vhost"), row.text("user"), row.text("exchange")};
    case Section::kParameters:
      return {row.text("component"), row.text("vhost"), row.text("name")};
    case Section::kQueues:
      return {row.text("vhost"), joined_queue_name(row.text("name"))};
    case Section::kPolicies:
    case Section::kExchanges:
      return {row.text("vhost"), row.text("name")};
    case Section::kBindings:
      break;
  }
  const std::string destination = row.text("destination");
  return {row.text("vhost"), "e", row.text("source"), binds_queue(row) ? "q" : "e",
          binds_queue(row) ? joined_queue_name(destination) : destination};
}

// Includes the arguments with which the import marks an MQTT subscription with QoS 0.
std::string arguments_after_import(const JsonFields& binding) {
  std::string arguments = binding.table("arguments");
  const std::string destination = binding.text("destination");
  if (!binds_queue(binding) || joined_queue_name(destination) == destination ||
      protocol::FieldTable(arguments).find(exchange::kMqttOptionsArgument))
    return arguments;
  const std::string options = protocol::FieldTableBuilder().int32("qos", 0).take();
  return arguments + protocol::FieldTableBuilder()
                         .string(exchange::kRabbitMqKeyArgument, binding.text_or("routing_key"))
                         .table(exchange::kMqttOptionsArgument, options)
                         .take();
}

// A vhost's limits are a parameter too, and are compared there.
JsonFields without_limits(const JsonFields& vhost) {
  return JsonFields::parse(server::json_object([&vhost](JsonWriter& out) {
    for (const auto& [key, value] : vhost.all()) {
      if (key != "limits") out.field(key, value);
    }
  }));
}

bool is_internal_parameter(std::string_view name) {
  return name == "internal_cluster_id" || name == "cluster_name" || name.starts_with("migrate-");
}

}  // namespace

const char* name_of(Section section) {
  return kSectionWords[static_cast<std::size_t>(section)].key;
}

DefinitionId id_of_queue(const QueueName& queue) {
  return id_from_names(Section::kQueues, {queue.vhost, joined_queue_name(queue.name)});
}

DefinitionId id_of_vhost(const std::string& name) {
  return id_from_names(Section::kVhosts, {name});
}

Definition::Definition(Section in, JsonFields fields) : section(in), row(std::move(fields)) {
  std::vector<std::string> names = path_names_of(section, row);
  if (section == Section::kBindings) {
    // A binding cannot change, so it needs no version.
    names.push_back(row.text_or("routing_key"));
    names.push_back(sorted_text_of(protocol::FieldTable(arguments_after_import(row))));
  } else {
    if (section == Section::kVhosts) row = without_limits(row);
    // Policymakers can read the versions. These are too short to test a guessed password.
    version = encode_hex(sha256(sorted_text_of(row.all())).substr(0, 4));
  }
  id = id_from_names(section, names);
}

std::string Definition::vhost() const {
  return row.text_or(section == Section::kVhosts ? "name" : "vhost");
}

std::string Definition::shown() const {
  const std::string noun =
      row.text_or("component", kSectionWords[static_cast<std::size_t>(section)].noun);
  const std::string place = row.has("vhost") ? fmt::format(" in vhost '{}'", vhost()) : "";
  if (section == Section::kBindings) {
    return fmt::format("binding from '{}' to '{}' with key '{}'{}", row.text("source"),
                       row.text("destination"), row.text_or("routing_key"), place);
  }
  if (row.has("user")) return fmt::format("{} of user '{}'{}", noun, row.text("user"), place);
  return fmt::format("{} '{}'{}", noun, row.text("name"), place);
}

std::string Definition::path() const {
  std::string text = name_of(section);
  std::replace(text.begin(), text.end(), '_', '-');
  for (const std::string& name : path_names_of(section, row))
    text.append("/").append(percent_encode(name));
  return text;
}

std::vector<DefinitionId> Definition::needs() const {
  std::vector<DefinitionId> all;
  if (row.has("vhost")) all.push_back(id_of_vhost(vhost()));
  if (row.has("user")) all.push_back(id_from_names(Section::kUsers, {row.text("user")}));
  if (section != Section::kBindings) return all;
  // An export leaves out the exchanges that every vhost has.
  const auto add_exchange = [&](const std::string& name) {
    if (!name.starts_with("amq."))
      all.push_back(id_from_names(Section::kExchanges, {vhost(), name}));
  };
  add_exchange(row.text("source"));
  if (binds_queue(row)) {
    all.push_back(id_of_queue({vhost(), row.text("destination")}));
  } else {
    add_exchange(row.text("destination"));
  }
  return all;
}

bool Definition::is_administrator() const {
  return section == Section::kUsers && !row.text_or("password_hash").empty() &&
         has_word(row.words("tags"), "administrator");
}

bool Definition::is_policy() const {
  return section == Section::kPolicies || row.text_or("component") == "operator_policy";
}

JsonFields Definition::policy() const {
  return section == Section::kPolicies ? row : row.object("value");
}

DefinitionSet read_definition_set(const JsonFields& exported, const std::string& vhost) {
  DefinitionSet all;
  for (std::size_t index = 0; index < kSectionWords.size(); ++index) {
    const auto section = static_cast<Section>(index);
    for (JsonFields& row : exported.objects(name_of(section))) {
      const std::string name = row.text_or("name");
      if (section == Section::kGlobalParameters && is_internal_parameter(name)) continue;
      if (!vhost.empty() &&
          vhost != (section == Section::kVhosts ? name : row.text_or("vhost", vhost)))
        continue;
      Definition object(section, std::move(row));
      object.position = all.size();
      const DefinitionId id = object.id;
      // Of the two queues of an MQTT session, the one for QoS 1 counts.
      if (!all.contains(id) || joined_queue_name(name) == name)
        all.insert_or_assign(id, std::move(object));
    }
  }
  return all;
}

}  // namespace leveret::ctl::migration
