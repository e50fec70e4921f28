#pragma once

#include <string>

#include "config/metadata/non_durable_rows.h"
#include "server/core/control/control.h"

// A change of leader restarts the broker, but clients expect a cluster to keep what they have
// declared. So a cluster also stores non-durable exchanges and queues, unless they are exclusive,
// and their bindings. Such a queue has a store id, but stores messages only at a handover; see
// server/core/queues/transient_handover.h.
//
// An auto-delete object loses its consumers, or its bindings to exclusive queues, with the old
// leader. Its row says whether it `was_used`, so that the next leader can delete it if its clients
// do not return.
namespace leveret::server {

// At the start, adds the non-durable exchanges and queues to *stored, and returns their rows with
// those of the bindings. It deletes the rows of objects that cannot be restored, which outside a
// cluster are all. Throws config::DatabaseError.
config::NonDurableRows adopt_non_durable(config::MetadataDatabase& database, bool in_cluster,
                                         config::StoredDefinitions* stored);

// Starts the time within which clients must return to their auto-delete objects.
// REQUIRES: the rows have been loaded.
void schedule_auto_deletes(Control& control, const config::NonDurableRows& rows);

// A stored, non-durable auto-delete queue has got a consumer. The queue may be gone by now.
void note_queue_used(Control& control, const std::string& vhost_name, const std::string& name,
                     const QueueId& id);
// The exchange, of any kind, has become the source of a binding.
void note_exchange_used(Control& control, Vhost& vhost, const std::string& name);

}  // namespace leveret::server
