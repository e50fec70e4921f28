#pragma once

#include <string>

#include "server/core/control/control.h"

// The definitions of waiting queues; see server/core/queues/dead_letters/waiting_queues.h. A
// waiting queue is stored if its target is, and is deleted after its target. Control loop only.
namespace leveret::server {

struct QueueIdentity;

// Always answers with WaitingQueues::attach() on the target's loop.
void create_waiting_queue(Control& control, const QueueIdentity& target);
// REQUIRES: all other queues are loaded.
void load_waiting_queues(Control& control, const config::StoredDefinitions& stored);
// The queue `target` has been erased.
void drop_waiting_queue(Control& control, Vhost& vhost, const std::string& target);

}  // namespace leveret::server
