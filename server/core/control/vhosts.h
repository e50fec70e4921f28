#pragma once

#include <string>

#include "server/core/control/control.h"

namespace leveret::server {

// Makes a vhost with the exchanges that every vhost has, or changes its definition.
void put_vhost(Control& control, const config::VhostDefinition& definition, config::Origin origin);

// Deletes the vhost's queues, then the rest of it in one transaction, and closes its connections
// with 320. After an error, or a crash, the vhost is there without the queues that have gone.
// Permissions and policies that name it are the business of the Registry.
void remove_vhost(Control& control, const std::string& name, const Reply<ErrorResult>& reply);

}  // namespace leveret::server
