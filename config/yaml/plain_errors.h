#pragma once

#include <string>

namespace leveret::config {

// The checks of arguments and policies answer clients with RabbitMQ's texts, which contain Erlang
// terms. This rewrites such a text for the author of a configuration file.
std::string without_erlang_terms(std::string error);

}  // namespace leveret::config
