#pragma once

#include "server/core/control/control.h"

namespace leveret::server {

// Brings a configuration into force, at start and on every reload. Objects that exist with other
// properties are kept and reported.
void apply_configuration(Control& control, const config::Configuration& configuration);

// Returns record.from_arguments, plus the file's overflow and dead-letter arguments where the queue
// would otherwise drop messages. A start or SIGHUP changes no arguments, but it does apply the
// file's policies, whose limits may rely on these.
config::QueueSettings with_pending_protection(const Vhost& vhost, const QueueRecord& record,
                                              const config::QueueDefinition& queue);

// Gives every exchange and queue what control.policies make of it.
void apply_policies(Control& control);
// The same for the exchanges and queues that one policy can apply to, after it has come or gone.
// For a pattern that begins with ^ and literal text, only names with that prefix are visited.
void apply_policies_matching(Control& control, const config::PolicyDefinition& policy);

}  // namespace leveret::server
