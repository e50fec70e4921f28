#pragma once

#include <string>

#include "config/model/definitions.h"

namespace leveret::config {

// Describes the first option without effect in the URIs of a shovel or a federation upstream. Such
// an option is accepted, because RabbitMQ has more of them. The text holds no secret. It is empty
// if there is no such option, and for an invalid parameter or one of another component.
std::string uri_option_warning(const ParameterDefinition& parameter);

}  // namespace leveret::config
