#pragma once

#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {

// `leveretctl migrate URL`: moves the definitions and messages of a running RabbitMQ to the broker
// of `call`. Returns when RabbitMQ can be switched off, or after a dry run that found no problem.
// Throws Failure otherwise; docs/migrating-from-rabbitmq.md lists the exit codes. While messages
// move, it handles SIGINT, SIGTERM and SIGHUP.
void migrate(const Invocation& call);

}  // namespace leveret::ctl
