#include "server/api/import.h"

#include <fmt/format.h>
#include <set>
#include <utility>

#include "config/exchange_rules.h"
#include "config/exchange_types.h"
#include "config/policy_keys.h"
#include "config/words.h"

namespace leveret::server {
namespace {

using Outcome = Import::Outcome;

std::string imported_name(const JsonFields& json) {
  std::string name = json.name("name");
  if (name.empty()) throw std::invalid_argument("its name is empty");
  return name;
}

std::string describe(const std::string& kind, const JsonFields& json) {
  const auto text = [&json](const char* key) {
    return json.find(key)
        .value_or(protocol::FieldValue())
        .string()
        .value_or("")
        .substr(0, UINT8_MAX);
  };
  if (kind == "binding")
    return fmt::format("binding from '{}' to '{}' with key '{}'", text("source"),
                       text("destination"), text("routing_key"));
  if (kind.ends_with("permission")) return fmt::format("{} of user '{}'", kind, text("user"));
  return fmt::format("{} '{}'", kind == "parameter" ? text("component") : kind, text("name"));
}

void refuse_if(const ErrorResult& error) {
  if (error) throw std::invalid_argument(error->text);
}

void note_difference(Import::Item& item, const char* what, const auto& here, const auto& imported) {
  if (here == imported) return;
  item.outcome = Outcome::kConflict;
  item.remark = fmt::format("{} is {} here and {} in the import", what, here, imported);
}

void note_idle_keys(Import::Item& item, const config::PolicyDefinition& policy) {
  for (const auto& [key, value] : protocol::FieldTable(policy.definition)) {
    if (config::find_policy_key(key)->what.empty())
      item.remark.append(item.remark.empty() ? "without effect here: " : ", ").append(key);
  }
}

void plan_queue(Import::Item& item, const JsonFields& json, const std::string& vhost,
                Import::Objects& there) {
  QueueDeclaration wanted;
  wanted.vhost = vhost;
  wanted.name = imported_name(json);
  wanted.durable = json.flag("durable");
  wanted.auto_delete = json.flag("auto_delete");
  wanted.arguments = json.table("arguments");
  for (const char* type : {"quorum", "stream"}) {
    if (json.text_or("type").find(type) == std::string::npos ||
        json.object("arguments").has("x-queue-type"))
      continue;
    wanted.arguments += protocol::FieldTableBuilder().string("x-queue-type", type).bytes();
  }
  const protocol::FieldTable arguments(wanted.arguments);
  if (const auto known = there.queues.find({vhost, wanted.name}); known != there.queues.end()) {
    const config::QueueDefinition& here = known->second;
    item.outcome = Outcome::kSame;
    if (config::compare_queue_arguments({vhost, wanted.name}, protocol::FieldTable(here.arguments),
                                        arguments))
      note_difference(item, "arguments", table_as_json(here.arguments),
                      table_as_json(wanted.arguments));
    note_difference(item, "auto_delete", here.auto_delete, wanted.auto_delete);
    note_difference(item, "durable", here.durable, wanted.durable);
  } else if (wanted.name.starts_with("amq.")) {
    item = {item.object, Outcome::kConflict, "by its name it is a client's own"};
  } else {
    config::QueueSettings settings;
    refuse_if(config::parse_queue_arguments({vhost, wanted.name}, arguments, wanted.durable, false,
                                            wanted.auto_delete, &settings));
    there.queues[{vhost, wanted.name}] = {vhost, wanted.name, wanted.durable, wanted.auto_delete,
                                          wanted.arguments};
    item.request = wanted;
  }
}

void plan_exchange(Import::Item& item, const JsonFields& json, const std::string& vhost,
                   Import::Objects& there) {
  ExchangeDeclaration wanted;
  wanted.vhost = vhost;
  wanted.name = json.name("name");
  wanted.type = json.name_or("type", "direct");
  wanted.durable = json.flag("durable");
  wanted.auto_delete = json.flag("auto_delete");
  wanted.internal = json.flag("internal");
  wanted.arguments = json.table("arguments");
  if (const auto known = there.exchanges.find({vhost, wanted.name});
      known != there.exchanges.end()) {
    const config::ExchangeDefinition& here = known->second;
    item.outcome = Outcome::kSame;
    note_difference(item, "arguments", table_as_json(here.arguments),
                    table_as_json(wanted.arguments));
    note_difference(item, "internal", here.internal, wanted.internal);
    note_difference(item, "auto_delete", here.auto_delete, wanted.auto_delete);
    note_difference(item, "durable", here.durable, wanted.durable);
    note_difference(item, "type", here.type, wanted.type);
    return;
  }
  if (!config::has_word(config::kExchangeTypes, wanted.type))
    throw std::invalid_argument("unknown exchange type '" + wanted.type + "'");
  if (wanted.name.starts_with("amq.")) throw std::invalid_argument("its name is reserved");
  refuse_if(config::check_type_arguments({vhost, wanted.name}, wanted.type,
                                         protocol::FieldTable(wanted.arguments)));
  there.exchanges[{vhost, wanted.name}] = {vhost,           wanted.name,        wanted.type,
                                           wanted.durable,  wanted.auto_delete, wanted.internal,
                                           wanted.arguments};
  item.request = wanted;
}

}  // namespace

Import::Import(const JsonFields& json, std::optional<std::string> vhost)
    : vhost_(std::move(vhost)) {
  for (const char* section : {"policies", "parameters", "queues", "exchanges", "bindings"})
    sections_[section] = json.objects(section);
  for (const char* section :
       {"vhosts", "users", "permissions", "topic_permissions", "global_parameters"}) {
    sections_[section] = json.objects(section);
    if (!vhost_ || std::exchange(sections_[section], {}).empty()) continue;
    items.push_back({section, Outcome::kConflict, "an import into one vhost leaves them out"});
  }
  for (const auto& [key, value] : json.all()) {
    if (value.array() && !value.payload.empty() && !sections_.contains(std::string(key)))
      items.push_back({fmt::format("'{}'", key), Outcome::kConflict, "there is no such section"});
  }
  // That one names the cluster which has written the file.
  std::erase_if(sections_["global_parameters"],
                [](const JsonFields& it) { return it.text_or("name") == "internal_cluster_id"; });
}

void Import::each(const char* section, const std::string& kind, const config::Catalog* vhosts,
                  const Take& take) {
  for (const JsonFields& json : sections_[section]) {
    Item& item = items.emplace_back(Item{describe(kind, json)});
    try {
      const std::string vhost = vhosts == nullptr ? "" : vhost_ ? *vhost_ : json.name("vhost");
      if (vhosts != nullptr) item.object += " in vhost '" + vhost + "'";
      if (vhosts != nullptr && vhosts->vhosts.get({vhost}) == nullptr)
        throw std::invalid_argument("there is no such vhost");
      take(item, json, vhost);
    } catch (const std::invalid_argument& error) {
      item = {item.object, Outcome::kRefused,
              fmt::to_string(fmt::join(config::split_words(error.what(), "\n"), ": "))};
    }
  }
}

void Import::add_to(config::Catalog& catalog, const config::Catalog& declared,
                    const std::string& file, std::string_view hashing) {
  using config::Catalog;
  using Text = const std::string&;
  const auto put = [&](Item& item, auto kind, const auto& wanted) {
    const config::CatalogKey key = config::catalog_key(wanted);
    if (const auto* here = (catalog.*kind).get(key))
      item.outcome = *here == wanted ? Outcome::kSame : Outcome::kChanged;
    if (!(declared.*kind).declares(key)) {
      (catalog.*kind).put(wanted);
    } else if (item.outcome != Outcome::kSame) {
      item = {item.object, Outcome::kConflict, "it is declared otherwise in " + file};
    }
  };
  each("vhosts", "vhost", nullptr, [&](Item& item, const JsonFields& json, Text) {
    put(item, &Catalog::vhosts, read_vhost(catalog, imported_name(json), json));
  });
  each("users", "user", nullptr, [&](Item& item, const JsonFields& json, Text) {
    config::UserDefinition user = read_user(catalog, imported_name(json), json, hashing);
    // An export without hashes must not lock everybody out.
    if (const auto* here = catalog.users.get({user.name});
        here != nullptr && !json.has("password") && user.password_hash.empty()) {
      user.password_hash = here->password_hash;
      user.hashing_algorithm = here->hashing_algorithm;
    }
    put(item, &Catalog::users, user);
  });
  each("permissions", "permission", &catalog, [&](Item& item, const JsonFields& json, Text vhost) {
    put(item, &Catalog::permissions, read_permission(catalog, vhost, json.name("user"), json));
  });
  each("topic_permissions", "topic permission", &catalog,
       [&](Item& item, const JsonFields& json, Text vhost) {
         put(item, &Catalog::topic_permissions,
             read_topic_permission(catalog, vhost, json.name("user"), json));
       });
  each("global_parameters", "global parameter", nullptr,
       [&](Item& item, const JsonFields& json, Text) {
         put(item, &Catalog::parameters,
             read_parameter(catalog,
                            {"", config::ParameterDefinition::kGlobal, imported_name(json)}, json));
       });
  each("policies", "policy", &catalog, [&](Item& item, const JsonFields& json, Text vhost) {
    const config::PolicyDefinition policy =
        read_policy(catalog, vhost, imported_name(json), json, false);
    note_idle_keys(item, policy);
    put(item, &Catalog::policies, policy);
  });
  each("parameters", "parameter", &catalog, [&](Item& item, const JsonFields& json, Text vhost) {
    const std::string component = json.name("component");
    if (component == "vhost-limits")
      return put(item, &Catalog::vhosts,
                 with_limits(catalog.vhosts.at({vhost}), json.object("value")));
    if (component == "operator_policy")
      return put(item, &Catalog::operator_policies,
                 read_policy(catalog, vhost, imported_name(json), json.object("value"), true));
    put(item, &Catalog::parameters,
        read_parameter(catalog, {vhost, component, imported_name(json)}, json));
  });
}

void Import::plan(const config::Catalog& catalog, Objects there) {
  for (const auto& [key, vhost] : catalog.vhosts) {
    there.exchanges[key];
    for (const auto& [name, type, internal] : config::kPredeclaredExchanges) {
      there.exchanges[{vhost.name, std::string(name)}] = {
          vhost.name, std::string(name), std::string(type), true, false, internal, ""};
    }
  }
  // Queues come first, or a router would declare its control queue in its own way.
  each("queues", "queue", &catalog, [&](auto&&... given) { plan_queue(given..., there); });
  each("exchanges", "exchange", &catalog, [&](auto&&... given) { plan_exchange(given..., there); });
  plan_bindings(catalog, there);
}

void Import::plan_bindings(const config::Catalog& catalog, const Objects& there) {
  const auto key_of = [](const std::string& vhost, const exchange::Binding& binding) {
    return json_object([&](JsonWriter& out) { write_fields(out.field("vhost", vhost), binding); });
  };
  std::set<std::string> known;
  for (const ListedBinding& binding : there.bindings) known.insert(key_of(binding.vhost, binding));
  each("bindings", "binding", &catalog,
       [&](Item& item, const JsonFields& json, const std::string& vhost) {
         const std::string kind = json.text_or("destination_type", "queue");
         BindingChange change;
         change.vhost = vhost;
         const exchange::Binding& binding = change.binding = {
             json.name("source"), json.name("destination"), kind == "exchange",
             json.name_or("routing_key"), exchange::sort_arguments(json.table("arguments"))};
         const config::CatalogKey end{vhost, binding.destination};
         if (binding.source.empty() || !known.insert(key_of(vhost, binding)).second) {
           item.outcome = Outcome::kSame;
         } else if (!binding.to_exchange && binding.destination.starts_with("amq.")) {
           item = {item.object, Outcome::kConflict, "its queue is a client's own"};
         } else if (!there.exchanges.contains({vhost, binding.source})) {
           throw std::invalid_argument("there is no such source");
         } else if (binding.to_exchange ? !there.exchanges.contains(end)
                                        : kind != "queue" || !there.queues.contains(end)) {
           throw std::invalid_argument("there is no such destination");
         } else {
           item.request = change;
         }
       });
}

}  // namespace leveret::server
