#pragma once

#include <cstddef>
#include <vector>

#include "config/rule/evaluate.h"
#include "config/rule/work_budget.h"
#include "protocol/field_table.h"

// Finds the values of headers and nested headers for rules. Text in the results points into the
// table. All functions charge their work to the budget. Of two entries with the same name, the
// first counts. Any thread.
namespace leveret::exchange {

// Returns NULL if the table lacks the field, or if the field has [*].
config::rule::Value find_header(protocol::FieldTable headers, const config::rule::Field& field,
                                config::rule::WorkBudget& budget);

// Appends the values of a nested header with [*]; see FieldSource::get_each().
void find_each_header(protocol::FieldTable headers, const config::rule::Field& field,
                      config::rule::WorkBudget& budget, config::rule::ElementStorage* values);

// See FieldSource::list_members().
void list_headers(protocol::FieldTable headers, const config::rule::Field& field, std::size_t steps,
                  config::rule::WorkBudget& budget, config::rule::MemberVisitor& visitor);

}  // namespace leveret::exchange
