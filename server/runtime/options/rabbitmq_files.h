#pragma once

#include <string>

#include "config/rabbitmq/enabled_plugins.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::server {

// Looks at what else RabbitMQ would read beside `main_file`, its rabbitmq.conf, which need not
// exist: advanced.config, rabbitmq.config, rabbitmq-env.conf, and the Erlang arguments in the
// environment. Leveret applies none of them. Throws EnvironmentError if one may restrict access;
// other settings get a notice.
void check_rabbitmq_files(const std::string& main_file, config::Configuration* configuration);

// Adds a notice for each enabled plugin of RabbitMQ that Leveret lacks. `main_file` is as above, or
// empty if the configuration is Leveret's own. Otherwise a plugin that restricts access throws
// EnvironmentError.
void check_enabled_plugins(const config::EnabledPlugins& plugins, const std::string& main_file,
                           config::Configuration* configuration);

}  // namespace leveret::server
