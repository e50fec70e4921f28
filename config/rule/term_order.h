#pragma once

#include "config/rule/expression.h"

namespace leveret::config::rule {

// Sorts the terms of each AND and OR, with the cheapest first. The rule keeps its meaning, and its
// cost no longer depends on the order in which it was written.
void order_terms(Expression* rule);

}  // namespace leveret::config::rule
