#pragma once

#include "server/management/api/call.h"

// The users who have saved shovels and upstreams, and the passwords of those links.

namespace leveret::server {

// Writes "maker" and "maker_backend", if the link has a maker.
void write_maker(JsonWriter& out, const config::ParameterDefinition& parameter);
// Stops all links that the user of the path has saved, and lists them.
HttpResponse stop_links_of_maker(Call& call);

// The parameter as the caller may see it. A link of the configuration file keeps its passwords only
// on the local socket. With `masks_all`, no link keeps them.
config::ParameterDefinition with_visible_passwords(const Call& call,
                                                   config::ParameterDefinition parameter,
                                                   bool masks_all = false);

}  // namespace leveret::server
