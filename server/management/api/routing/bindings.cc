#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/algorithm/string/replace.hpp>

#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "server/core/control/loading/rows.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/endpoints.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

std::string arguments_suffix(const exchange::Binding& binding) {
  if (binding.arguments.empty()) return "";
  return "~" + encode_base64url(sha256(binding.arguments).substr(0, 9));
}

// Returns the key that identifies a binding among those with the same source and destination.
std::string properties_key(const exchange::Binding& binding) {
  const std::string key = boost::replace_all_copy(percent_encode(binding.routing_key), "%20", "+");
  return key.empty() && binding.arguments.empty() ? "~" : key + arguments_suffix(binding);
}

// Many tools put the properties key into the path without encoding it again. Its routing key then
// arrives decoded (a.# for a.%23), except for the + that stands for a space.
bool has_properties_key(const exchange::Binding& binding, const std::string& key) {
  const std::string suffix = arguments_suffix(binding);
  return key == properties_key(binding) || key == binding.routing_key + suffix ||
         key == boost::replace_all_copy(binding.routing_key, " ", "+") + suffix;
}

// The binding without arguments that the path names by its key, found without a search.
std::optional<ListedBinding> binding_by_key(const Call& call) {
  const auto key = percent_decode(boost::replace_all_copy(call["key"], "+", "%20"));
  const bool to_exchange = call.parts.contains("exchange");
  const exchange::Binding wanted{call.exchange("source"),
                                 to_exchange ? call.exchange("exchange") : call["queue"],
                                 to_exchange, call["key"] == "~" ? "" : key.value_or("")};
  std::optional<exchange::Binding> binding;
  if (properties_key(wanted) != call["key"]) return std::nullopt;
  call_on(call.node.loops.control(), [&](Loop& loop) {
    if (const Vhost* vhost = loop.part<Control>().vhosts.find(call["vhost"]))
      binding = vhost->routes.find(wanted);
  });
  if (!binding || properties_key(*binding) != call["key"]) return std::nullopt;
  return ListedBinding{std::move(*binding), call["vhost"]};
}

std::vector<ListedBinding> named_bindings(Call& call) {
  if (call.part("key")) {
    if (auto binding = binding_by_key(call)) return {std::move(*binding)};
  }
  const std::optional<std::string> vhost = call.part("vhost");
  const char* end = call.part("queue") ? "queue" : call.part("exchange") ? "exchange" : "source";
  if (!call.part(end)) return binding_rows(call.node, {vhost});
  const Selection which{vhost, call.exchange(end)};
  // Terraform expects an empty list instead of 404 for a binding whose queue was deleted.
  if (call.request.path[1] != "bindings")
    require_found(call.part("queue") ? !QueueRows(call.node, which).empty()
                                     : !exchange_rows(call.node, which).empty());
  std::vector<ListedBinding> all = binding_rows(call.node, which,
                                                call.part("queue")      ? BindingEnd::kQueue
                                                : call.part("exchange") ? BindingEnd::kExchange
                                                                        : BindingEnd::kSource);
  std::erase_if(all, [&](const ListedBinding& it) {
    return (call.part("source") && it.source != call.exchange("source")) ||
           (call.part("key") && !has_properties_key(it, call["key"]));
  });
  // If the key fits several bindings, only the exact properties key counts.
  if (call.part("key") && all.size() > 1)
    std::erase_if(all, [&](const ListedBinding& it) { return call["key"] != properties_key(it); });
  return all;
}

std::map<std::string, BindingSet> file_bindings_by_vhost(const Call& call) {
  std::map<std::string, BindingSet> all;
  const auto file = call.node.file_definitions.get();
  for (const auto& binding : file->bindings) all[binding.vhost].insert(to_binding(binding));
  return all;
}

// The routes for rules refuse the same.
void refuse_rule_of_file(const Call& call, const ListedBinding& binding) {
  bool is_of_file = false;
  call_on(call.node.loops.control(), [&](Loop& loop) {
    Vhost* vhost = loop.part<Control>().vhosts.find(binding.vhost);
    const auto* source = vhost == nullptr ? nullptr : vhost->find_exchange(binding.source);
    is_of_file =
        source != nullptr && source->spec.counters && vhost->file_bindings.contains(binding);
  });
  if (is_of_file)
    throw std::invalid_argument("This rule is declared in " + call.node.config_file +
                                ". Change it there and reload the configuration.");
}

HttpResponse get_bindings(Call& call) {
  const std::vector<ListedBinding> bindings = named_bindings(call);
  Listing list(call);
  std::map<std::string, BindingSet> of_file;
  if (call.asks("explain")) of_file = file_bindings_by_vhost(call);
  for (const ListedBinding& binding : bindings) {
    const auto write = [&](JsonWriter& out) {
      write_fields(out.field("vhost", binding.vhost), binding);
      out.field("properties_key", properties_key(binding));
      if (!call.asks("explain")) return;
      out.field("source_type", "exchange");
      if (of_file[binding.vhost].contains(binding))
        out.field("declared_in",
                  call.node.file_declaring(
                      "bindings", binding.vhost,
                      binding.source + " " + binding.destination + " " + binding.routing_key));
      out.field("may_unbind", call.passes(binding.vhost, [&binding](const AccessCheck& check) {
        return check.bind(binding);
      }));
    };
    if (call.sees_objects_in(binding.vhost))
      list.add(write, binding.source + " " + binding.destination + " " + binding.routing_key);
  }
  return list.answer(call.parts.contains("key"));
}

HttpResponse make_binding(Call& call) {
  const bool to_exchange = call.parts.contains("exchange");
  const exchange::Binding binding{
      call.exchange("source"), to_exchange ? call.exchange("exchange") : call["queue"], to_exchange,
      call.body().name_or("routing_key"), exchange::sort_arguments(call.body().table("arguments"))};
  call.client().change_binding(binding, /*add=*/true);
  HttpResponse response(201);
  response.headers["location"] =
      percent_encode(binding.destination) + "/" +
      boost::replace_all_copy(percent_encode(properties_key(binding)), "%7E", "~");
  return response;
}

HttpResponse drop_binding(Call& call) {
  const std::vector<ListedBinding> bindings = named_bindings(call);
  require_found(!bindings.empty());
  refuse_rule_of_file(call, bindings.front());
  call.client().change_binding(bindings.front(), /*add=*/false);
  return HttpResponse();
}

}  // namespace

Endpoints binding_endpoints() {
  using enum Role;
  return {
      {"GET", "bindings/:vhost?", kManagement, get_bindings},
      {"GET", "queues/:vhost/:queue/bindings", kManagement, get_bindings},
      {"GET", "exchanges/:vhost/:source/bindings/source", kManagement, get_bindings},
      {"GET", "exchanges/:vhost/:exchange/bindings/destination", kManagement, get_bindings},
      {"GET", "bindings/:vhost/e/:source/q/:queue/:key?", kManagement, get_bindings},
      {"GET", "bindings/:vhost/e/:source/e/:exchange/:key?", kManagement, get_bindings},
      {"POST", "bindings/:vhost/e/:source/q/:queue", kManagement, make_binding},
      {"POST", "bindings/:vhost/e/:source/e/:exchange", kManagement, make_binding},
      {"DELETE", "bindings/:vhost/e/:source/q/:queue/:key", kManagement, drop_binding},
      {"DELETE", "bindings/:vhost/e/:source/e/:exchange/:key", kManagement, drop_binding},
  };
}

}  // namespace leveret::server
