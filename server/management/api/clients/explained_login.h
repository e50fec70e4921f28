#pragma once

#include "server/management/api/call.h"

namespace leveret::server {

// Tries a login without the LDAP cache, and reports what was found and what the user may do.
HttpResponse explain_login(Call& call);

}  // namespace leveret::server
