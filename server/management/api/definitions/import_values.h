#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "config/yaml/yaml_tree.h"
#include "protocol/field_table.h"

// Between the field tables that JSON requests become and the trees that the reader of definitions
// takes.

namespace leveret::server {

// Throws std::invalid_argument if the table holds more than `values_max` values, at any depth.
config::YamlNode tree_of(protocol::FieldTable table, std::size_t values_max);

// The table with all integers as 64-bit ones, which is how the other requests store them. Without
// this, an imported binding and the same binding from a POST request would be two bindings.
std::string with_long_integers(std::string_view table);

}  // namespace leveret::server
