#pragma once

#include <stdexcept>
#include <string>

#include "protocol/properties.h"

// Basic properties as a table by their names, such as content_type.

namespace leveret::protocol {

// Sets those that `named` has, as views into it, and passes over other names. Throws
// std::invalid_argument for a value that does not fit its property.
void set_named_properties(FieldTable named, BasicProperties* properties);

std::string named_properties(const BasicProperties& properties);

}  // namespace leveret::protocol
