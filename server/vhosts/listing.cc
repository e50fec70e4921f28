#include "server/vhosts/listing.h"

#include <utility>

#include "server/vhosts/rows.h"

namespace leveret::server {
namespace {

// Calls visit(name, value) for the entry of that name, or for all.
template <typename Map, typename Visit>
void each_selected(const Map& map, const std::optional<std::string>& name, Visit visit) {
  auto [at, end] = name ? map.equal_range(*name) : std::pair(map.begin(), map.end());
  for (; at != end; ++at) visit(at->first, at->second);
}

}  // namespace

std::vector<ListedExchange> list_exchanges(const Control& control, const Selection& which) {
  std::vector<ListedExchange> all;
  each_selected(control.vhosts.all(), which.vhost, [&](const auto&, const auto& vhost) {
    if (which.name.value_or("").empty()) {
      all.emplace_back().definition.vhost = vhost->name;
      all.back().counts = vhost->default_exchange_counts;
    }
    each_selected(vhost->exchanges, which.name, [&](const auto&, const ExchangeRecord& record) {
      all.push_back({to_definition(*vhost, record), record.policy, record.spec, record.counts,
                     vhost->routes.source_count(record.spec.name)});
    });
  });
  return all;
}

std::vector<ListedQueue> list_queues(const Control& control, const Selection& which) {
  std::vector<ListedQueue> all;
  each_selected(control.vhosts.all(), which.vhost, [&](const auto&, const auto& vhost) {
    if (all.empty() && !which.name) all.reserve(vhost->queues.size());
    each_selected(vhost->queues, which.name, [&](const auto& name, const QueueRecord& record) {
      all.push_back({to_definition(*vhost, name, record), record.id, record.owner, record.policy,
                     record.in_force});
    });
  });
  return all;
}

std::vector<ListedBinding> list_bindings(const Control& control, const Selection& which,
                                         BindingEnd end) {
  std::vector<ListedBinding> all;
  each_selected(control.vhosts.all(), which.vhost, [&](const auto&, const auto& vhost) {
    const auto add = [&](std::vector<exchange::Binding> bindings) {
      for (exchange::Binding& binding : bindings) all.push_back({std::move(binding), vhost->name});
    };
    const auto add_default = [&](const std::string& queue, const QueueRecord& record) {
      if (!record.from_arguments.delays) all.push_back({{"", queue, false, queue}, vhost->name});
    };
    if (end != BindingEnd::kSource) {
      if (end == BindingEnd::kQueue) each_selected(vhost->queues, which.name, add_default);
      return add(vhost->routes.bindings_to(which.name.value(), end == BindingEnd::kExchange));
    }
    if (which.name.value_or("").empty()) each_selected(vhost->queues, std::nullopt, add_default);
    each_selected(vhost->exchanges, which.name,
                  [&](const auto& name, const auto&) { add(vhost->routes.bindings_from(name)); });
  });
  return all;
}

}  // namespace leveret::server
