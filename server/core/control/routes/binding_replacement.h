#pragma once

#include "server/core/control/control.h"

namespace leveret::server {

// Replaces `old` with change.binding, which gets its age. Both steps are in one transaction and one
// route snapshot, so every message meets exactly one of the two bindings. After an error, `old` is
// unchanged. A binding of the configuration file and a subscription cannot be replaced.
//
// REQUIRES: both bindings have the same source, and their arguments are sorted. The source must be
// a router, or the answer is 404.
void replace_binding(Control& control, const exchange::Binding& old, const BindingChange& change,
                     const Reply<ErrorResult>& reply);

}  // namespace leveret::server
