#pragma once

#include <string>
#include <vector>

#include "server/core/control/control.h"

namespace leveret::server {

void declare_queue(Control& control, const QueueDeclaration& wanted,
                   const Reply<QueueDeclared>& reply);

// Steps of other operations.

// Checks arguments and limits of a queue that is not there, and makes it.
ErrorResult create_queue(Control& control, Vhost& vhost, const QueueDeclaration& wanted);
// `record`: what the arguments say, and the store_id if it has one. A new queue takes one if it
// is to be stored.
void put_queue(Control& control, Vhost& vhost, const QueueDeclaration& wanted, QueueRecord record);
bool names_queue_type(const std::string& arguments);
// Whether the configuration file has declared the queue without a type. It then keeps its type when
// the default changes.
bool has_default_type(const QueueRecord& queue);
// What is declared, with the vhost's default_queue_type if that is to be added. `current`: the
// queue that is there, or null.
std::string arguments_of(const Vhost& vhost, const QueueDeclaration& wanted,
                         const QueueRecord* current);
// Takes a queue out of the control loop's books, and returns the bindings that it had. REQUIRES: it
// exists.
std::vector<exchange::Binding> erase_queue(Control& control, Vhost& vhost, const std::string& name);

}  // namespace leveret::server
