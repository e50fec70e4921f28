#pragma once

#include <string>

#include "config/model/catalog.h"
#include "exchange/binding.h"
#include "server/core/control/turn.h"

// The lifecycle events of definitions, and their fields. For the control loop; see Turn::emit().
namespace leveret::server {

void emit_queue_created(Turn& turn, const Vhost& vhost, const std::string& name,
                        const QueueRecord& queue);
// Also emits the deletion of the queue's bindings. A rollback does not bring a queue back.
void emit_queue_deleted(Turn& turn, const Vhost& vhost, const std::string& name,
                        config::QueueType type, const std::vector<exchange::Binding>& bindings);
void emit_exchange_event(Turn& turn, LifecycleEvent::Kind kind, const Vhost& vhost,
                         const ExchangeRecord& exchange);
void emit_binding_event(Turn& turn, LifecycleEvent::Kind kind, const Vhost& vhost,
                        const exchange::Binding& binding);
// For vhosts, users, permissions and policies. REQUIRES: the changes are stored.
void emit_catalog_events(Turn& turn, const config::Catalog& before, const config::Catalog& after);

}  // namespace leveret::server
