#pragma once

#include "server/management/api/call.h"

namespace leveret::server {

// Returns when the store of retained messages has written all earlier changes, or has failed to.
void await_retained_changes(Call& call);

}  // namespace leveret::server
