#pragma once

#include <functional>
#include <set>
#include <string>

#include "server/core/control/control.h"

namespace leveret::server {

// The queue of a shovel with a local src-exchange. Like an exclusive queue, it serves only one
// connection, and is deleted with it. But it is durable, and stays when the broker stops. After the
// next start, the shovel declares the same name again.

// Makes the declaring connection the owner, if this is such a queue.
void adopt_shovel_queue(Control& control, const QueueDeclaration& wanted, QueueRecord* record);

// After a start: deletes the queues without an owner that wanted() does not name. It repeats this
// until all others have an owner.
void delete_orphaned_shovel_queues(Control& control,
                                   const std::function<std::set<std::string>()>& wanted);

}  // namespace leveret::server
