#pragma once

#include "config/rabbitmq/rabbitmq_conf_settings.h"

namespace leveret::config {

// Deals with the keys that no conversion has taken. Throws ConfigError for one that may restrict
// access, which includes every unknown key about logins, TLS or listeners. The others get a notice.
void report_leftovers(ConfSettings& conf);

}  // namespace leveret::config
