#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/vhosts/control.h"

// What there is, as copies that any thread may keep, by vhost; exchanges also by name.

namespace leveret::server {

// What is not given stands for all.
struct Selection {
  std::optional<std::string> vhost = {};
  std::optional<std::string> name = {};
};

struct ListedExchange {
  config::ExchangeDefinition definition;
  config::EffectivePolicy policy = {};
  exchange::ExchangeSpec spec = {};
  Counts counts = {};
  std::size_t bindings = 0;  // from it
};

struct ListedQueue {
  config::QueueDefinition definition;
  QueueId id;
  ConnectionId exclusive_owner;  // 0: none
  config::EffectivePolicy policy;
  config::QueueSettings settings;
};

struct ListedBinding : exchange::Binding {
  std::string vhost;
};
enum class BindingEnd : std::uint8_t { kSource, kQueue, kExchange };

// The default exchange and its bindings are among them.
std::vector<ListedExchange> list_exchanges(const Control& control, const Selection& which);
std::vector<ListedQueue> list_queues(const Control& control, const Selection& which);
// `end`: the one that has the selection's name.
std::vector<ListedBinding> list_bindings(const Control& control, const Selection& which,
                                         BindingEnd end = BindingEnd::kSource);

}  // namespace leveret::server
