#pragma once

#include <optional>
#include <string>
#include <vector>

#include "config/rule/expression.h"

namespace leveret::config::rule {

// The leaves of a rule and the types of its parts, for the parser.

Expression constant(const Value& value);
Expression text_constant(std::string text);
Expression field_expression(Field field, std::uint8_t variable = 0);
// Makes the field report the size of an array. Other fields do not pay for the counting.
Expression with_counted_elements(const Expression& part);

bool may_be_condition(const Expression& part);
bool may_be_number(const Expression& part);
bool may_be_text(const Expression& part);
// If a comparison tests an unpacked float of 4 bytes, rounds its constants as the sender has
// rounded the value. Otherwise no such float would equal 21.1.
void round_like_packed_float(std::vector<Expression>* sides);

bool may_have_path(const Field& field);
// REQUIRES: may_have_path(*field).
void add_step(Field* field, Field::Step step);
// Whether the path has [*] after its variable.
bool has_many_values(const Field& field);

}  // namespace leveret::config::rule
