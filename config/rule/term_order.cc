#include "config/rule/term_order.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace leveret::config::rule {
namespace {

// Only the order of the results matters.
double estimated_cost(const Expression& part) {
  if (part.field) {
    if (part.field->kind == Field::Kind::kBody) return 1e6;
    return part.field->reads_body() ? 1e4 : 2;
  }
  double cost = 1;
  for (const Expression& operand : part.operands) cost += estimated_cost(operand);
  const bool reads_all = part.op == Operator::kLike || part.op == Operator::kRegex ||
                         part.op == Operator::kAny ||
                         (part.op >= Operator::kLength && part.op <= Operator::kUpper);
  return reads_all ? 8 * cost : cost;
}

}  // namespace

void order_terms(Expression* rule) {
  std::vector<Expression>& terms = rule->operands;
  for (Expression& term : terms) order_terms(&term);
  if (rule->op != Operator::kAnd && rule->op != Operator::kOr) return;
  std::vector<std::tuple<double, std::string, std::size_t>> order;
  order.reserve(terms.size());
  for (const Expression& term : terms)
    order.emplace_back(estimated_cost(term), fingerprint(term), order.size());
  std::ranges::sort(order);
  std::vector<Expression> sorted;
  sorted.reserve(terms.size());
  for (const auto& [cost, text, at] : order) sorted.push_back(std::move(terms[at]));
  terms = std::move(sorted);
}

}  // namespace leveret::config::rule
