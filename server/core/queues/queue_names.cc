#include "server/core/queues/queue_names.h"

namespace leveret::server {

void QueueNames::follow(const exchange::RouteTables& tables) {
  known_.for_each_unshared(tables.queues, [&](const SharedString& name, const QueueId& id) {
    const QueueId* present = tables.queues.find(name.view());
    if (present == nullptr || *present != id) names_.erase(id);
  });
  tables.queues.for_each_unshared(
      known_, [this](const SharedString& name, const QueueId& id) { names_[id] = name.view(); });
  known_ = tables.queues;
}

std::string_view QueueNames::find(const QueueId& id) const {
  const auto at = names_.find(id);
  return at == names_.end() ? std::string_view() : at->second;
}

}  // namespace leveret::server
