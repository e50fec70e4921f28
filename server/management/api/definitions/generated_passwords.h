#pragma once

#include "server/management/api/call.h"

namespace leveret::server {

// Handles POST /api/users/generate-passwords. It changes all users in one transaction, or none.
HttpResponse generate_passwords(Call& call);

}  // namespace leveret::server
