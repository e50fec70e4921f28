#pragma once

#include "server/runtime/http/message.h"

// Signs that a request on a loopback socket does not come from a local client. Such a client must
// not log in as one of loopback_users. Any client can write the headers, so they can remove the
// privilege but never grant it. Any thread.
namespace leveret::server {

// Whether a proxy says that it has forwarded the request for another host.
bool is_relayed_from_elsewhere(const HttpRequest& request);

// Whether a browser has reached the broker under a name that is not local. With DNS rebinding,
// another site can point its own name to 127.0.0.1 and try guest's password.
bool is_browser_with_foreign_host(const HttpRequest& request, const Peer& peer);

// Whether the request comes from a web page that was not loaded from this host.
bool is_from_foreign_page(const HttpRequest& request, const Peer& peer);

}  // namespace leveret::server
