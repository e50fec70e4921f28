#pragma once

#include <string>

#include "server/tools/ctl/invocation.h"

// Answers of the API as text for a person. Every result is printable and ends with a line feed.

namespace leveret::ctl {

// One message of `peek`: its origin, a line for each property and header, and the body.
std::string describe_message(const JsonFields& message);

// The answer of POST /api/route: each exchange with its matching bindings and near misses, and
// then the queues that the message would reach.
std::string describe_route(const JsonFields& route);
// The same without the queues.
std::string describe_route_steps(const JsonFields& route);
// One line for each warning about a rule in that answer. Empty if there is none.
std::string describe_route_warnings(const JsonFields& route);

}  // namespace leveret::ctl
