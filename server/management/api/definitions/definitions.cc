#include <algorithm>
#include <array>
#include <cstddef>
#include <fmt/format.h>
#include <functional>
#include <iterator>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/link_sections.h"
#include "config/rabbitmq/compatible_version.h"
#include "exchange/content/subscription.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/exchanges.h"
#include "server/links/transfer/maker.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/definitions/import.h"
#include "server/management/api/definitions/limits.h"
#include "server/management/api/definitions/link_makers.h"
#include "server/management/api/endpoints.h"
#include "server/management/statistics/batches.h"
#include "server/runtime/json/yaml_export.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/process/log_area.h"

// Export and import of definitions.

namespace leveret::server {
namespace {

void export_catalog(JsonWriter& out, const Call& call) {
  const config::Catalog& catalog = *call.catalog;
  const auto in_vhosts = [&](const char* name, const auto& list) {
    out.array(name, [&] {
      for (const auto& it : list) {
        if (!it.vhost.empty() && selects(call, "vhost", it.vhost))
          out.object([&] { write_fields(out.field("vhost", it.vhost), it); });
      }
    });
  };
  config::Definitions all = config::definitions_of(catalog);
  const bool with_passwords = call.strict_flag_or("password_hashes", true);
  if (!call.part("vhost")) {
    const auto write = [&](const auto& it) { write_fields(out, it); };
    std::erase_if(all.parameters, [](const auto& it) { return !it.vhost.empty(); });
    out.objects("users", all.users, [&](const auto& it) { write_fields(out, it, with_passwords); })
        .objects("vhosts", all.vhosts, write)
        .objects("global_parameters", all.parameters, write);
    in_vhosts("permissions", all.permissions);
    in_vhosts("topic_permissions", all.topic_permissions);
  }
  // Export each maker's current tags, so that a restore does not give the shovel of a former
  // administrator its old permissions back.
  std::vector<config::ParameterDefinition> parameters = all_parameters(catalog);
  for (auto& parameter : parameters)
    parameter = with_visible_passwords(call, with_present_tags(parameter, catalog.users),
                                       /*masks_all=*/!with_passwords);
  in_vhosts("parameters", parameters);
  in_vhosts("policies", all.policies);
}

// Without its type, a classic queue would be restored with the default type of its vhost.
config::QueueDefinition with_explicit_type(config::QueueDefinition queue, const Call& call) {
  const config::VhostDefinition* vhost = call.catalog->vhosts.get({queue.vhost});
  const std::string type = vhost != nullptr && !vhost->default_queue_type.empty()
                               ? vhost->default_queue_type
                               : call.node.settings.get()->default_queue_type;
  const bool is_ambiguous = !type.empty() && type != "classic";
  if (is_ambiguous && !protocol::FieldTable(queue.arguments).find("x-queue-type"))
    queue.arguments += protocol::FieldTableBuilder().string("x-queue-type", "classic").bytes();
  return queue;
}

// Leaves out exclusive queues, expiring bindings and the objects that the broker creates itself.
bool is_exported_name(const std::string& name) {
  return !name.empty() && !name.starts_with("amq.") && !config::belongs_to_downstream(name);
}

void export_objects(JsonWriter& out, const Call& call) {
  const Selection which{call.part("vhost")};
  const auto write = [&](const auto& it) {
    out.object([&] {
      if (!which.vhost) out.field("vhost", it.vhost);
      write_fields(out, it);
    });
  };
  std::set<config::CatalogKey> queues;
  out.array("queues", [&] {
    for (const QueueRow& row : QueueRows(call.node, which)) {
      if (row.listed.exclusive_owner != ConnectionId() || row.listed.settings.holds_discards ||
          !is_exported_name(row.name()))
        continue;
      queues.insert({row.vhost(), row.name()});
      write(with_explicit_type(row.listed.definition, call));
    }
  });
  out.array("exchanges", [&] {
    for (const ListedExchange& row : exchange_rows(call.node, which)) {
      if (is_exported_name(row.definition.name)) write(row.definition);
    }
  });
  std::vector<ListedBinding> bindings = binding_rows(call.node, which);
  // Keep the order of creation, because a router may prefer its oldest binding.
  std::stable_sort(bindings.begin(), bindings.end(), [](const auto& a, const auto& b) {
    return std::tie(a.vhost, a.source, a.ordinal) < std::tie(b.vhost, b.source, b.ordinal);
  });
  out.array("bindings", [&] {
    for (ListedBinding& it : bindings) {
      exchange::drop_ignored_rule(&it);
      if (!it.source.empty() && !has_ttl(it) && !config::belongs_to_downstream(it.destination) &&
          (it.to_exchange || queues.contains({it.vhost, it.destination})))
        write(it);
    }
  });
}

HttpResponse export_definitions(Call& call) {
  HttpResponse response = call.object([&](JsonWriter& out) {
    out.field("rabbit_version", kRabbitmqVersion).field("rabbitmq_version", kRabbitmqVersion);
    out.field("product_name", "Leveret").field("product_version", LEVERET_VERSION);
    export_catalog(out, call);
    export_objects(out, call);
  });
  if (const std::string name = call.query("download"); !name.empty())
    response.headers["content-disposition"] = "attachment; filename=" + percent_encode(name);
  return response;
}

HttpResponse export_configuration(Call& call) {
  std::vector<std::string> warnings;
  const std::string yaml = export_as_yaml(export_definitions(call).body, &warnings);
  return call.object([&](JsonWriter& out) { out.field("yaml", yaml).field("warnings", warnings); });
}

// Returns the request body, or the part "file" of a multipart form.
std::string_view uploaded_text(const HttpRequest& request) {
  std::string_view body = request.body;
  if (!request.header("content-type").starts_with("multipart/form-data")) return body;
  constexpr std::size_t kBoundaryMax = 72;
  const std::string boundary =
      fmt::format("\r\n{}", body.substr(0, std::min(body.find("\r\n"), kBoundaryMax)));
  const std::size_t begin = body.find("\r\n\r\n", body.find(" name=\"file\""));
  if (begin == body.npos) throw std::invalid_argument("the form has no part \"file\"");
  body.remove_prefix(begin + 4);
  return body.substr(0, body.find(boundary));
}

void declare_item(Control& control, const Import::Item& item, const Reply<ErrorResult>& reply) {
  if (const auto* exchange = std::get_if<ExchangeDeclaration>(&item.request))
    return declare_exchange(control, *exchange, reply);
  if (const auto* binding = std::get_if<BindingChange>(&item.request))
    return change_binding(control, *binding, reply);
  if (!std::holds_alternative<QueueDeclaration>(item.request))
    return reply(control.loop, std::nullopt);
  QueueDeclaration queue = std::get<QueueDeclaration>(item.request);
  queue.loop = control.homes.take_home();
  declare_queue(control, queue,
                [reply](Loop& loop, const QueueDeclared& result) { reply(loop, result.error); });
}

// Declares the items in batches. Each batch is one database transaction.
void declare_items(BrokerContext& node, const std::string& user, std::span<Import::Item> items) {
  constexpr std::size_t kBatch = 500;
  while (!items.empty()) {
    const std::span batch = items.first(std::min(items.size(), kBatch));
    items = items.subspan(batch.size());
    std::size_t left = batch.size();
    wait_for_loop(
        node.loops.control(), [batch, &left, &user](Loop& loop, const std::function<void()>& done) {
          const Turn::Acting acting(loop.part<Control>().turn, user);
          for (Import::Item& item : batch) {
            const auto note = [&item, &left, done](Loop&, const ErrorResult& error) {
              if (error) item = {item.object, Import::Outcome::kRefused, error->text};
              if (--left == 0) done();
            };
            declare_item(loop.part<Control>(), item, reply_to<ErrorResult>(loop.index(), note));
          }
        });
  }
}

Import::Objects existing_objects(BrokerContext& node, const std::vector<ObjectName>& names) {
  Import::Objects there;
  Loop& loop = node.loops.control();
  visit_in_batches(loop, names, [&](const ObjectName& it) {
    for (const ListedQueue& row : list_queues(loop.part<Control>(), {it.vhost, it.name})) {
      if (!row.settings.holds_discards) there.queues[{it.vhost, it.name}] = row.definition;
    }
    for (const ListedExchange& row : list_exchanges(loop.part<Control>(), {it.vhost, it.name}))
      there.exchanges[{it.vhost, it.name}] = row.definition;
    return 1U;
  });
  return there;
}

// Returns at least the bindings that are the same, as JSON, as one of the items.
std::vector<ListedBinding> existing_bindings(BrokerContext& node,
                                             const std::vector<Import::Item>& items) {
  std::vector<ListedBinding> found;
  found.reserve(items.size());
  std::set<ObjectName> sources_to_list;
  Loop& loop = node.loops.control();
  visit_in_batches(loop, items, [&](const Import::Item& item) {
    const auto* change = std::get_if<BindingChange>(&item.request);
    const Vhost* vhost =
        change == nullptr ? nullptr : loop.part<Control>().vhosts.find(change->vhost);
    if (vhost == nullptr) return 1U;
    if (vhost->routes.contains(change->binding)) {
      found.push_back({change->binding, vhost->name});
    } else if (vhost->routes.has_ambiguous_types(change->binding)) {
      sources_to_list.insert({vhost->name, change->binding.source});
    }
    return 1U;
  });
  for (const ObjectName& source : sources_to_list)
    std::ranges::move(binding_rows(node, {source.vhost, source.name}), std::back_inserter(found));
  return found;
}

void write_report(JsonWriter& out, std::vector<Import::Item>& items) {
  std::array<std::size_t, Import::kOutcomes.size()> counts{};
  for (const Import::Item& item : items) ++counts[static_cast<std::size_t>(item.outcome)];
  for (std::size_t i = 0; i < counts.size(); ++i) out.field(Import::kOutcomes[i], counts[i]);
  std::erase_if(items, [](const Import::Item& item) {
    return item.outcome == Import::Outcome::kSame && item.remark.empty();
  });
  out.objects("objects", items, [&](const Import::Item& item) {
    out.field("object", item.object)
        .field("outcome", Import::kOutcomes[static_cast<std::size_t>(item.outcome)])
        .field("remark", item.remark);
  });
}

JsonFields uploaded_definitions(const HttpRequest& request) {
  JsonFields json = JsonFields::parse(uploaded_text(request));
  std::size_t objects = 0;
  for (const auto& section : json.all()) {
    for ([[maybe_unused]] const auto& item : section.value.items()) ++objects;
  }
  if (objects > import_objects_max()) {
    throw std::invalid_argument(
        fmt::format("the file has {} objects, and one import may have {}; import it in parts",
                    objects, import_objects_max()));
  }
  return json;
}

HttpResponse import_definitions(Call& call) {
  Registry& registry = call.node.registry;
  Import plan(uploaded_definitions(call.request), call.part("vhost"),
              {*registry.declared(), call.node.registry.file(),
               std::string(call.node.settings.get()->auth.password_hashing),
               call.node.users.get()->has_own_permissions(call.user) ? call.user.name : "",
               read_parameter, !call.node.settings.get()->default_queue_type.empty()});
  const bool dry_run = call.strict_flag_or("dry_run", false);
  config::Catalog before;
  config::Catalog wanted;
  registry.change(
      [&](config::Catalog& catalog) {
        before = catalog;
        wanted = plan.add_to(catalog);
        if (dry_run) return;
        catalog = wanted;
        // Shovels are imported after the queues. Otherwise they would declare their queues first,
        // with other arguments.
        catalog.parameters = before.parameters;
      },
      call.user.name);
  plan.plan(existing_objects(call.node, plan.object_names()));
  plan.note_existing(existing_bindings(call.node, plan.items));
  if (dry_run) return call.object([&](JsonWriter& out) { write_report(out, plan.items); });
  declare_items(call.node, call.user.name, plan.items);
  registry.change(
      [&](config::Catalog& catalog) {
        each_difference(
            before.parameters, wanted.parameters,
            [&](const auto&, const auto*, const auto* parameter) {
              if (parameter == nullptr) return;
              catalog.parameters.put(has_maker(*parameter)
                                         ? *parameter
                                         : with_maker(*parameter, call.user, call.request.peer));
            });
      },
      call.user.name);
  std::string refused;
  std::string remarks;
  for (const Import::Item& item : plan.items) {
    if (item.remark.empty()) continue;
    log_of(LogArea::kDefinitions).warn("import: {}: {}", item.object, item.remark);
    std::string& text = item.outcome == Import::Outcome::kRefused ? refused : remarks;
    text += fmt::format("{}: {}; ", item.object, item.remark);
  }
  if (call.asks("report"))
    return call.object([&](JsonWriter& out) { write_report(out, plan.items); });
  if (!refused.empty()) throw std::invalid_argument(refused + remarks + "the rest is imported");
  HttpResponse response;
  if (!remarks.empty()) response.headers["x-import-remarks"] = remarks.substr(0, 2000);
  return response;
}

}  // namespace

Endpoints definition_endpoints() {
  return {
      {"GET", "definitions/:vhost?", Role::kAdministrator, export_definitions},
      {"GET", "configuration/export", Role::kAdministrator, export_configuration},
      {"POST", "definitions/:vhost?", Role::kAdministrator, import_definitions},
  };
}

}  // namespace leveret::server
