#pragma once

#include <span>
#include <vector>

#include "server/core/control/control.h"

namespace leveret::server {

void change_binding(Control& control, const BindingChange& change, const Reply<ErrorResult>& reply);

// Steps of other operations.

// See Vhost::check_room(). Only a change that increases the number of bindings can be refused.
ErrorResult check_room_for_bindings(const Vhost& vhost, std::span<const exchange::Binding> added,
                                    std::span<const exchange::Binding> removed,
                                    config::Origin origin = config::Origin::kClient);
// False: it is there already. `by_management`: see BindingChange.
bool add_binding(Control& control, Vhost& vhost, const exchange::Binding& binding,
                 config::Origin origin, bool by_management = false);
// Whether an AMQP client or another protocol's client may rely on the binding.
// REQUIRES: it is as the routes have it, with its age.
bool is_of_client(const Control& control, const Vhost& vhost, const exchange::Binding& binding);
// REQUIRES: they are as the routes have them, with their ages.
void remove_bindings(Control& control, Vhost& vhost, const std::vector<exchange::Binding>& bindings,
                     bool may_auto_delete);

}  // namespace leveret::server
