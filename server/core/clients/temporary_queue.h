#pragma once

#include <functional>
#include <string>

#include "server/core/clients/connection.h"

// Deletes an exclusive or auto-delete queue that the broker has declared for a client. Like the
// usual end of such a queue, this needs no permission. Used on the connection's loop.
namespace leveret::server {

// Calls back as the operations of ClientContext do, even if the queue stays.
void delete_temporary_queue(Connection& connection, const std::string& name, bool if_unused,
                            std::function<void()> then);
// Does not wait.
void abandon_temporary_queue(const Connection& connection, const std::string& name);

}  // namespace leveret::server
