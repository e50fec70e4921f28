#pragma once

#include "server/tools/ctl/invocation.h"

// The option --filter, for the commands that select messages.

namespace leveret::ctl {

// Both throw Failure for invalid JSON.
JsonFields parse_filter(const Invocation& call);
// An unset shell variable must not turn a filter into "all messages", so this refuses an empty one.
JsonFields parse_nonempty_filter(const Invocation& call);

// Prints a warning if the response says that a rule could not be applied to some messages.
void warn_of_undecided(const JsonFields& response);

}  // namespace leveret::ctl
