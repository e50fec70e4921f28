#include "server/core/control/listing.h"

#include <utility>

#include "server/core/control/loading/rows.h"
#include "server/core/control/routes/routing_problems.h"
#include "server/core/queues/publish/stored_keys.h"

namespace leveret::server {
namespace {

// Calls visit(name, value) for the entry of that name, or for all.
template <typename Map, typename Visit>
void each_selected(const Map& map, const std::optional<std::string>& name, Visit visit) {
  auto [at, end] = name ? map.equal_range(*name) : std::pair(map.begin(), map.end());
  for (; at != end; ++at) visit(at->first, at->second);
}

// Calls enter(vhost) at the start of each selected vhost, and visit(vhost, name, record) for its
// selected objects, as far as one step of the cursor goes.
template <typename Map, typename Enter, typename Visit>
void walk_objects(const Control& control, const Selection& which, Map Vhost::*objects,
                  ListCursor* cursor, Enter enter, Visit visit) {
  constexpr std::size_t kStep = 256;
  std::optional<ObjectName> from;
  if (cursor != nullptr) from.swap(cursor->next);
  const Vhosts::ByName& vhosts = control.vhosts.all();
  auto [at, end] =
      which.vhost ? vhosts.equal_range(*which.vhost) : std::pair(vhosts.begin(), vhosts.end());
  if (from && !which.vhost) at = vhosts.lower_bound(from->vhost);
  for (std::size_t visited = 0; at != end; ++at) {
    const Vhost& vhost = *at->second;
    const Map& map = vhost.*objects;
    auto [one, last] =
        which.name ? map.equal_range(*which.name) : std::pair(map.begin(), map.end());
    if (!from || from->vhost != vhost.name) {
      enter(vhost);
    } else if (!which.name) {
      one = map.lower_bound(from->name);
    }
    for (; one != last; ++one) {
      if (cursor != nullptr && visited++ == kStep) {
        cursor->next = ObjectName{vhost.name, one->first};
        return;
      }
      visit(vhost, one->first, one->second);
    }
  }
}

template <typename Map>
void add_names_at(const Map& map, std::size_t first, std::size_t count,
                  std::vector<std::string>* names) {
  for (auto at = iterator_at(map, first); names->size() < count; ++at) names->push_back(at->first);
}

}  // namespace

std::vector<ListedExchange> list_exchanges(const Control& control, const Selection& which,
                                           ListCursor* cursor) {
  std::vector<ListedExchange> all;
  const auto add_default = [&](const Vhost& vhost) {
    if (!which.name.value_or("").empty()) return;
    all.emplace_back().definition.vhost = vhost.name;
    all.back().policy = control.policies.of_default_exchange(vhost);
    all.back().counts = vhost.default_exchange_counts;
    all.back().flow = vhost.default_exchange_flow;
  };
  const auto add = [&](const Vhost& vhost, const std::string&, const ExchangeRecord& record) {
    all.push_back({to_definition(vhost, record), record.policy, record.spec, record.counts,
                   vhost.routes.source_count(record.spec.name), record.flow,
                   routing_problems(vhost, record)});
  };
  walk_objects(control, which, &Vhost::exchanges, cursor, add_default, add);
  return all;
}

void visit_exchanges(const Control& control, ListCursor* cursor,
                     const std::function<void(const ExchangeCounts&)>& visit) {
  const auto visit_default = [&](const Vhost& vhost) {
    visit({vhost, "", vhost.default_exchange_counts, vhost.default_exchange_flow.get(), false});
  };
  const auto visit_one = [&](const Vhost& vhost, const std::string& name,
                             const ExchangeRecord& it) {
    visit({vhost, name, it.counts, it.flow.get(), it.spec.counters != nullptr});
  };
  walk_objects(control, {}, &Vhost::exchanges, cursor, visit_default, visit_one);
}

std::vector<ListedQueue> list_queues(const Control& control, const Selection& which,
                                     ListCursor* cursor) {
  std::vector<ListedQueue> all;
  const auto add = [&](const Vhost& vhost, const std::string& name, const QueueRecord& record) {
    if (is_key_queue(name)) return;
    all.push_back({to_definition(vhost, name, record), record.id, record.owner, record.policy,
                   *record.in_force, record.store_id});
  };
  const auto nothing = [](const Vhost&) {};
  walk_objects(control, which, &Vhost::queues, cursor, nothing, add);
  return all;
}

std::vector<ObjectName> list_names(const Control& control, ObjectKind kind, const Selection& which,
                                   ListCursor* cursor) {
  std::vector<ObjectName> all;
  const auto add_default = [&](const Vhost& vhost) {
    if (kind == ObjectKind::kExchange && which.name.value_or("").empty())
      all.push_back({vhost.name, ""});
  };
  const auto add = [&](const Vhost& vhost, const std::string& name, const auto&) {
    if (!is_key_queue(name)) all.push_back({vhost.name, name});
  };
  if (kind == ObjectKind::kQueue) {
    walk_objects(control, which, &Vhost::queues, cursor, add_default, add);
  } else {
    walk_objects(control, which, &Vhost::exchanges, cursor, add_default, add);
  }
  return all;
}

std::size_t count_objects(const Control& control, ObjectKind kind, const std::string& vhost) {
  const Vhost* found = control.vhosts.find(vhost);
  if (found == nullptr) return 0;
  return kind == ObjectKind::kQueue ? found->queues.size() - found->key_queue_count()
                                    : 1 + found->exchanges.size();
}

std::vector<std::string> names_at(const Control& control, ObjectKind kind, const std::string& vhost,
                                  std::size_t first, std::size_t count) {
  std::vector<std::string> names;
  if (count == 0) return names;
  const Vhost& found = *control.vhosts.find(vhost);
  if (kind == ObjectKind::kQueue) {
    // Key queues are not listed. Their names are next to each other.
    auto at = iterator_at(found.queues, first);
    if (at->first >= kKeyQueuePrefix)
      at = iterator_at(found.queues, first + found.key_queue_count());
    for (; names.size() < count; ++at) {
      if (!is_key_queue(at->first)) names.push_back(at->first);
    }
  } else {
    // The default exchange has no record, and comes first.
    if (first == 0) names.emplace_back();
    add_names_at(found.exchanges, first == 0 ? 0 : first - 1, count, &names);
  }
  return names;
}

std::vector<ListedBinding> list_bindings(const Control& control, const Selection& which,
                                         BindingEnd end, ListCursor* cursor) {
  std::vector<ListedBinding> all;
  const auto add_default = [&](const Vhost& vhost, const std::string& queue,
                               const QueueRecord& record) {
    if (is_routable(queue, record)) all.push_back({{"", queue, false, queue}, vhost.name});
  };
  const auto nothing = [](const Vhost&) {};
  if (end == BindingEnd::kSource && which.name.value_or("").empty())
    walk_objects(control, {which.vhost}, &Vhost::queues, cursor, nothing, add_default);
  if (end == BindingEnd::kQueue && (cursor == nullptr || !cursor->has_more()))
    walk_objects(control, which, &Vhost::queues, nullptr, nothing, add_default);

  exchange::BindingCursor* position = cursor == nullptr ? nullptr : &cursor->binding;
  if (position != nullptr && control.vhosts.find(*which.vhost) == nullptr) position->reset();
  each_selected(control.vhosts.all(), which.vhost, [&](const auto&, const auto& vhost) {
    const auto add = [&](std::vector<exchange::Binding> bindings) {
      for (exchange::Binding& binding : bindings) all.push_back({std::move(binding), vhost->name});
    };
    if (end != BindingEnd::kSource)
      return add(vhost->routes.bindings_to(*which.name, end == BindingEnd::kExchange, position));
    if (which.name) return add(vhost->routes.bindings_from(*which.name, position));
    for (const auto& [name, record] : vhost->exchanges) add(vhost->routes.bindings_from(name));
  });
  return all;
}

}  // namespace leveret::server
