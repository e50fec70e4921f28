#pragma once

#include <string>

#include "config/rabbitmq/enabled_plugins.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::server {

// Looks at what else RabbitMQ would read beside `main_file`, its rabbitmq.conf, which need not
// exist: advanced.config, rabbitmq.config, rabbitmq-env.conf, and the Erlang arguments in the
// environment. Leveret applies only load_definitions. Throws EnvironmentError if another setting
// may restrict access; other settings get a notice.
void check_rabbitmq_files(const std::string& main_file, config::Configuration* configuration);

// For a container whose RABBITMQ_CONFIG_FILE names a file of Erlang terms: applies its
// {loopback_users, []}. Earlier releases ignored that, so do not call this for their data.
void follow_erlang_loopback_users(config::Configuration* configuration);

// Adds a notice for each enabled plugin of RabbitMQ that Leveret lacks. `main_file` is as above, or
// empty if the configuration is Leveret's own. Otherwise a plugin that restricts access throws
// EnvironmentError.
void check_enabled_plugins(const config::EnabledPlugins& plugins, const std::string& main_file,
                           config::Configuration* configuration);

}  // namespace leveret::server
