#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/core/control/control.h"

// Deletion of queues. One that is stored goes in three steps: its home loop says whether the
// conditions hold, the database forgets it, and only then its home loop empties it. Whoever wants
// to consume in between waits. A queue that was to go only if it is empty stays if a message has
// come in between, and is stored again before that is confirmed.
// If its messages are kept, the first step moves them, because a crash after the second drops them.
// Before the last step, the routes mark the queue as leaving, and the messages under way arrive.
namespace leveret::server {

void delete_queue(Control& control, const DeleteQueue& wanted, const Reply<QueueDeleted>& reply);
// A queue has lost its last consumer (auto-delete), or was unused for its x-expires.
void delete_idle_queue(Control& control, const std::string& vhost_name, const std::string& name,
                       const QueueId& id, bool expired);
// Replies when the running deletions of these queues are decided, and all loops know the result.
void await_deletions(Control& control, const std::string& vhost_name,
                     std::vector<std::string> names, const Reply<Done>& reply);
// Deletes queues whoever owns them and whatever they hold. then() runs on the control loop when all
// are decided, with one of the errors if there was any. REQUIRES: they exist.
void delete_queues(Control& control, Vhost& vhost, const std::vector<std::string>& names,
                   const std::function<void(const ErrorResult&)>& then);
// Before close_connection(): the messages in the connection's exclusive queues will be a loss.
void note_forced_close(Control& control, ConnectionId id);
// Forgets the connection, and replies when its exclusive queues are gone everywhere.
void close_connection(Control& control, ConnectionId id, const Reply<Done>& reply);

}  // namespace leveret::server
