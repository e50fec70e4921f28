#pragma once

#include "server/core/control/control.h"

namespace leveret::server {

// Brings a configuration into force, at start and on every reload. Objects that exist with other
// properties are kept and reported. The caller has updated control.policies, and runs
// control.sweep afterwards.
void apply_configuration(Control& control, const config::Configuration& configuration);

// Returns record.from_arguments, plus the file's overflow and dead-letter arguments where the queue
// would otherwise drop messages. A start or SIGHUP changes no arguments, but it does apply the
// file's policies, whose limits may rely on these.
config::QueueSettings with_pending_protection(const Vhost& vhost, const QueueRecord& record,
                                              const config::QueueDefinition& queue);

}  // namespace leveret::server
