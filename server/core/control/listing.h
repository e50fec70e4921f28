#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/control/control.h"

// What there is, as copies that any thread may keep, by vhost and name.

namespace leveret::server {

struct RoutingProblems;

// What is not given stands for all.
struct Selection {
  std::optional<std::string> vhost = {};
  std::optional<std::string> name = {};
};

struct ObjectName {
  std::string vhost, name;

  auto operator<=>(const ObjectName&) const = default;
};

// Cuts a list into steps of a few hundred objects, between which the control loop does other work.
struct ListCursor {
  // False before the first step, and after the last.
  bool has_more() const { return next || binding; }

  std::optional<ObjectName> next;
  exchange::BindingCursor binding;
};

struct ListedExchange {
  config::ExchangeDefinition definition;
  config::EffectivePolicy policy = {};
  exchange::ExchangeSpec spec = {};
  Counts counts = {};
  std::size_t bindings = 0;                              // from it
  std::shared_ptr<const ExchangeFlow> flow = {};         // may be null
  std::shared_ptr<const RoutingProblems> problems = {};  // may be null
};

struct ListedQueue {
  config::QueueDefinition definition;
  QueueId id;
  ConnectionId exclusive_owner;  // 0: none
  config::EffectivePolicy policy;
  config::QueueSettings settings;
  std::uint64_t store_id = 0;  // 0: not stored
};

struct ListedBinding : exchange::Binding {
  std::string vhost;
};
enum class BindingEnd : std::uint8_t { kSource, kQueue, kExchange };

// The default exchange and its bindings are among them. `cursor`: null for all in one step.
std::vector<ListedExchange> list_exchanges(const Control& control, const Selection& which,
                                           ListCursor* cursor = nullptr);
std::vector<ListedQueue> list_queues(const Control& control, const Selection& which,
                                     ListCursor* cursor = nullptr);
std::vector<ObjectName> list_names(const Control& control, ObjectKind kind, const Selection& which,
                                   ListCursor* cursor);
std::size_t count_objects(const Control& control, ObjectKind kind, const std::string& vhost);
// `count` names in order, from position `first`. REQUIRES: the vhost has that many.
std::vector<std::string> names_at(const Control& control, ObjectKind kind, const std::string& vhost,
                                  std::size_t first, std::size_t count);
// `end`: the one that has the selection's name. REQUIRES with a cursor: both vhost and name.
std::vector<ListedBinding> list_bindings(const Control& control, const Selection& which,
                                         BindingEnd end = BindingEnd::kSource,
                                         ListCursor* cursor = nullptr);

// The counts of an exchange. It is no copy, and is valid only during a visit.
struct ExchangeCounts {
  const Vhost& vhost;
  std::string_view name;
  const Counts& counts;
  const ExchangeFlow* flow;  // may be null
  bool is_router;
};
// Takes one step of the cursor. The default exchange comes first in each vhost.
void visit_exchanges(const Control& control, ListCursor* cursor,
                     const std::function<void(const ExchangeCounts&)>& visit);

// The iterator at a position of an ordered container, reached from the nearer end.
template <typename Container>
auto iterator_at(const Container& all, std::size_t position) {
  return position <= all.size() / 2
             ? std::next(all.begin(), static_cast<std::ptrdiff_t>(position))
             : std::prev(all.end(), static_cast<std::ptrdiff_t>(all.size() - position));
}

}  // namespace leveret::server
