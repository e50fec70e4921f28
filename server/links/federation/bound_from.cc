#include "server/links/federation/bound_from.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "config/model/router_binding.h"
#include "protocol/field_table.h"

namespace leveret::server {
namespace {

constexpr std::string_view kBoundFrom = "x-bound-from";

// The value of `hops` in the new entry. 0: the binding ends here.
std::int64_t binding_hops_left(const BindingHop& hop, protocol::FieldArray earlier) {
  std::int64_t hops = hop.max_hops;
  bool is_newest = true;
  for (const protocol::FieldValue& entry : earlier) {
    const protocol::FieldTable table = entry.entries();
    if (table.get("cluster-name").string() == hop.upstream_cluster_name &&
        table.get("vhost").string() == hop.upstream_vhost)
      return 0;
    if (std::exchange(is_newest, false))
      hops = std::clamp<std::int64_t>(table.integer_or("hops", 1), 1, hops + 1) - 1;
  }
  return hops;
}

}  // namespace

LinkBindings distinct_bindings(std::vector<exchange::Binding> bindings, bool of_router) {
  LinkBindings distinct;
  for (exchange::Binding& binding : bindings) {
    // A router ignores the key of a rule. If the upstream has a topic exchange instead, "#" gets
    // all messages, and the rule is applied here.
    if (of_router && protocol::FieldTable(binding.arguments).find(config::kRuleArgument))
      binding.routing_key = "#";
    exchange::drop_ignored_rule(&binding);
    distinct.emplace(std::move(binding.routing_key), std::move(binding.arguments));
  }
  return distinct;
}

LinkBindings BindingHop::propagate(const LinkBindings& local) const {
  LinkBindings result;
  for (const auto& [key, encoded] : local) {
    protocol::FieldTableBuilder arguments;
    protocol::FieldArray earlier;
    for (const auto& [name, value] : protocol::FieldTable(encoded)) {
      if (name == kBoundFrom) {
        earlier = value.items();
      } else {
        arguments.value(name, value);
      }
    }
    const std::int64_t hops = binding_hops_left(*this, earlier);
    if (hops == 0) continue;
    // RabbitMQ writes this field with 16 bits.
    const std::string short_hops{static_cast<char>(hops >> 8), static_cast<char>(hops)};
    protocol::FieldTableBuilder entry;
    entry.string("cluster-name", cluster_name).string("exchange", vhost + ":" + exchange);
    entry.value("hops", {'s', short_hops}).string("vhost", vhost);
    std::string trail;
    protocol::append_array_table(trail, entry.bytes());
    trail += earlier.bytes();
    result.emplace(key,
                   leveret::exchange::sort_arguments(arguments.array(kBoundFrom, trail).bytes()));
  }
  return result;
}

}  // namespace leveret::server
