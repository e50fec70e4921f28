#pragma once

#include <stdexcept>

#include "config/yaml/yaml_loader.h"

namespace leveret::server {

// what() names the variable, what is wrong with it, and the cure.
class EnvironmentError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Where the configuration names no users, those variables count that RabbitMQ's container image has
// for its first user: RABBITMQ_DEFAULT_USER, _PASS and _VHOST, each also as ..._FILE with the path
// of a file that holds the value. The same names with LEVERET_ win over them. As in RabbitMQ,
// they win over the default_* keys of a rabbitmq.conf.
//
// What the environment asks for and does not get is told in the configuration's notices. Throws
// EnvironmentError where going on would let somebody in whom nobody meant to.
// `followed`: variables that the caller has given their effect.
void apply_environment(config::Configuration* configuration,
                       const std::vector<std::string>& followed);

// For a rabbitmq.conf, or a container without any configuration, after apply_environment(). Throws
// EnvironmentError for a variable of a RabbitMQ image that asks for TLS or a password in vain.
void refuse_ignored_variables(const config::Configuration& configuration,
                              const std::vector<std::string>& followed);

}  // namespace leveret::server
