#pragma once

#include <string_view>

#include "queue/store/store.h"
#include "server/core/control/control.h"

// The definition of each vhost's queue leveret.discarded; see queues/discards/discarded_format.h.
// Control loop only.
namespace leveret::server {

// The queue's name in the database, which no client can declare. An earlier release takes it for
// the key queue of a deleted exchange and deletes it, instead of showing it to every user.
inline constexpr std::string_view kStoredDiscardedQueue = "amq.deduplication-amq.discarded";

// Creates the queue if keeping is on and the name is free. If keeping is off, deletes an empty one.
void review_discarded_queue(Control& control, Vhost& vhost);
// Forgets the empty queue of each vhost that has left the `file`, so that it does not keep the
// vhost alive. A vhost that stays gets a new one. Call it before load_definitions().
void forget_unused_discarded_queues(Control& control, const config::Definitions& file,
                                    queue::store::Store& store, config::StoredDefinitions* stored);
// Returns false if that is another queue.
bool load_discarded_queue(Control& control, Vhost& vhost, const config::StoredQueue& stored);
// The refusal of everything but an administrator's request to read, purge or delete the queue.
protocol::AmqpError discarded_queue_error(std::string_view vhost);

}  // namespace leveret::server
