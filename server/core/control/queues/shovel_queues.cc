#include "server/core/control/queues/shovel_queues.h"

#include "server/core/control/queues/queue_deletion.h"
#include "server/core/queues/queue_names.h"

namespace leveret::server {

void adopt_shovel_queue(Control& control, const QueueDeclaration& wanted, QueueRecord* record) {
  if (wanted.passive || !is_shovel_queue(wanted.name)) return;
  auto* owner = control.connections.find(wanted.connection);
  if (owner == nullptr) return;
  if (auto* former = control.connections.find(record->owner))
    former->exclusive_queues.erase(wanted.name);
  record->owner = wanted.connection;
  owner->exclusive_queues.insert(wanted.name);
}

void delete_orphaned_shovel_queues(Control& control,
                                   const std::function<std::set<std::string>()>& wanted) {
  constexpr MonotonicMs kRepeatMs = 1000;
  if (control.loop.loops().stopping()) return;
  const std::set<std::string> names = wanted();
  bool any_lacks_owner = false;
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    std::vector<std::string> orphans;
    for (auto at = vhost->queues.lower_bound(kShovelQueuePrefix);
         at != vhost->queues.end() && is_shovel_queue(at->first); ++at) {
      if (at->second.owner != ConnectionId() || at->second.deleting) continue;
      any_lacks_owner = true;
      if (!names.contains(at->first)) orphans.push_back(at->first);
    }
    if (!orphans.empty()) delete_queues(control, *vhost, orphans, [](const ErrorResult&) {});
  }
  if (!any_lacks_owner) return;
  control.loop.call_at(control.loop.now() + kRepeatMs, [&control, wanted](Loop&) {
    delete_orphaned_shovel_queues(control, wanted);
  });
}

}  // namespace leveret::server
