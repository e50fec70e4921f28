#pragma once

#include <vector>

#include "server/core/control/control.h"

namespace leveret::server {

void change_binding(Control& control, const BindingChange& change, const Reply<ErrorResult>& reply);

// Steps of other operations.

// False: it is there already.
bool add_binding(Control& control, Vhost& vhost, const exchange::Binding& binding,
                 config::Origin origin);
// REQUIRES: they are as the routes have them, with their ages.
void remove_bindings(Control& control, Vhost& vhost, const std::vector<exchange::Binding>& bindings,
                     bool may_auto_delete);

}  // namespace leveret::server
