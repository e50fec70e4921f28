#pragma once

#include <string>

#include "server/management/api/call.h"

namespace leveret::server {

// Whether the vhost has a queue of discarded messages that this user may read.
bool sees_discarded_messages(Call& call, const std::string& vhost);

}  // namespace leveret::server
