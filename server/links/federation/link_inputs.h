#pragma once

#include <atomic>
#include <memory>

#include "server/links/federation/bound_from.h"
#include "server/links/federation/link_queue_users.h"
#include "server/runtime/loop/latest.h"

namespace leveret::server {

// What the broker tells a running federation link. Any thread; whoever writes also wakes the link.
struct LinkInputs {
  // Of a federated exchange. Its links share the set. The flag is raised after each change.
  Latest<std::shared_ptr<const LinkBindings>> bindings;
  std::atomic<bool> bindings_changed{false};
  // Of an exchange link; set before it starts.
  std::shared_ptr<LinkQueueUsers> queue_users;
  // A federated queue is empty, and one of its consumers could take a message.
  std::atomic<bool> has_demand{false};
  // The link is being removed, and has yet to delete what it has declared on the upstream.
  std::atomic<bool> must_clean_up{false};
  // The first step of that is done: no further message enters its queue on the upstream.
  std::atomic<bool> is_unbound{false};
};

}  // namespace leveret::server
