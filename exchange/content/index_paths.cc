#include "exchange/content/index_paths.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <numeric>
#include <tuple>
#include <utility>

#include "config/rule/like.h"

namespace leveret::exchange {
namespace {

using config::rule::Expression;
using config::rule::Field;
using config::rule::Operator;
using config::rule::Value;
using Paths = std::vector<IndexPath>;

// AND multiplies the numbers of paths of its operands, up to this limit. Beyond it conditions are
// left out, which is safe because it only adds candidates.
constexpr std::size_t kProductMax = 64;
constexpr std::size_t kConditionsMax = 8;

Paths everything() {
  return Paths(1);
}

// The body comes last, so that it is not parsed for rules that the headers already exclude.
auto rank(const Field& field) {
  return std::tuple(field.kind == Field::Kind::kBody || field.kind == Field::Kind::kJson,
                    field.kind, std::string_view(field.name));
}

Paths equality(const Expression& field, const Value& value) {
  if (value.kind == Value::Kind::kNull) return everything();
  return {{.equalities = {{field.field, value}}, .ranges = {}, .decides = true}};
}

Paths equal(const Expression& a, const Expression& b) {
  if (a.field && b.op == Operator::kConstant) return equality(a, b.constant);
  if (b.field && a.op == Operator::kConstant) return equality(b, a.constant);
  return everything();
}

// Returns the paths for the condition a <= b.
Paths ordered(const Expression& a, const Expression& b) {
  IndexPath::Range range{a.field ? a.field : b.field};
  const Value& bound = a.field ? b.constant : a.constant;
  range.of_text = bound.kind == Value::Kind::kText;
  if (!range.field || (!range.of_text && !bound.is_number())) return everything();
  if (range.of_text) {
    (a.field ? range.text_high : range.text_low) = bound.text;
  } else {
    (a.field ? range.high : range.low) = bound.real;
  }
  return {{.equalities = {}, .ranges = {range}}};
}

Paths like(const Expression& value, std::string_view pattern) {
  const std::string prefix(config::rule::like_prefix(pattern));
  if (!value.field || prefix.empty()) return everything();
  IndexPath::Range range{
      .field = value.field, .of_text = true, .text_low = prefix, .text_high = prefix};
  range.text_high.back() = static_cast<char>(prefix.back() + 1);
  return {{.equalities = {}, .ranges = {range}}};
}

void narrow(IndexPath* path, const IndexPath::Range& by) {
  for (IndexPath::Range& range : path->ranges) {
    if (rank(*range.field) != rank(*by.field) || range.of_text != by.of_text) continue;
    range.low = std::max(range.low, by.low);
    range.high = std::min(range.high, by.high);
    range.text_low = std::max(range.text_low, by.text_low);
    range.text_high = std::min(range.text_high, by.text_high);
    return;
  }
  if (path->ranges.size() < kConditionsMax) path->ranges.push_back(by);
}

Paths both(const Paths& a, const Paths& b) {
  if (a.size() * b.size() > std::max({kProductMax, a.size(), b.size()})) {
    return both(a.size() < b.size() ? b : a, everything());
  }
  Paths product;
  for (const IndexPath& left : a) {
    for (const IndexPath& right : b) {
      IndexPath& path = product.emplace_back(left);
      path.decides &=
          right.decides && left.equalities.size() + right.equalities.size() <= kConditionsMax;
      for (const IndexPath::Equality& more : right.equalities) {
        if (path.equalities.size() < kConditionsMax) path.equalities.push_back(more);
      }
      for (const IndexPath::Range& range : right.ranges) narrow(&path, range);
    }
  }
  return product;
}

Paths paths_of(const Expression& rule);

// Returns the paths for an OR or an IN. `subject` is what an IN looks for.
Paths alternatives(const Expression& rule, const Expression& subject) {
  const bool is_list = rule.op == Operator::kIn;
  Paths all;
  for (std::size_t i = is_list ? 1 : 0; i < rule.operands.size(); ++i) {
    Paths more = is_list ? equal(subject, rule.operands[i]) : paths_of(rule.operands[i]);
    if (more.front().equalities.empty() && more.front().ranges.empty()) return more;
    std::move(more.begin(), more.end(), std::back_inserter(all));
  }
  return all;
}

// Only equalities are indexed for a field with [*]. Two ranges on it may be met by different
// elements, so they could not be intersected.
Paths some_element(const Expression& test, const Expression& list) {
  const auto is_element = [&](std::size_t i) { return test.operands[i].op == Operator::kElement; };
  if (test.op == Operator::kElement) return equality(list, Value::of_boolean(true));
  if (test.op == Operator::kIn && is_element(0)) return alternatives(test, list);
  if (test.op != Operator::kEqual || (!is_element(0) && !is_element(1))) return everything();
  return equal(list, test.operands[is_element(0) ? 1 : 0]);
}

Paths conjunction(const Expression& rule) {
  std::vector<Paths> parts;
  parts.reserve(rule.operands.size());
  for (const Expression& operand : rule.operands) parts.push_back(paths_of(operand));
  // A long list comes last, so that it is not copied for each of the other conditions.
  std::stable_sort(parts.begin(), parts.end(),
                   [](const Paths& a, const Paths& b) { return a.size() < b.size(); });
  return std::accumulate(parts.begin() + 1, parts.end(), parts.front(), both);
}

Paths paths_of(const Expression& rule) {
  const std::vector<Expression>& operands = rule.operands;
  switch (rule.op) {
    case Operator::kField:
      return equality(rule, Value::of_boolean(true));
    case Operator::kEqual:
      return equal(operands[0], operands[1]);
    case Operator::kLess:
    case Operator::kLessOrEqual:
      return ordered(operands[0], operands[1]);
    case Operator::kGreater:
    case Operator::kGreaterOrEqual:
      return ordered(operands[1], operands[0]);
    case Operator::kBetween:
      return both(ordered(operands[1], operands[0]), ordered(operands[0], operands[2]));
    case Operator::kLike:
      return like(operands[0], operands[1].constant.text);
    case Operator::kIn:
    case Operator::kOr:
      return alternatives(rule, operands[0]);
    case Operator::kAnd:
      return conjunction(rule);
    case Operator::kAny:
      return some_element(operands[0], operands[1]);
    default:
      return everything();
  }
}

// Estimates the share of messages in a range. A range that is narrow compared with its bounds has
// few of them, and a range with an open end has most.
double breadth(const IndexPath::Range& range) {
  if (range.of_text) return range.text_low.empty() || range.text_high == kAboveAllText ? 2 : 0.5;
  const double width = range.high - range.low;
  return std::isinf(width) ? 2 : width / (1 + std::abs(range.high) + std::abs(range.low));
}

}  // namespace

std::vector<IndexPath> index_paths(const Expression& rule) {
  Paths paths = paths_of(rule);
  for (IndexPath& path : paths) {
    std::sort(path.equalities.begin(), path.equalities.end(),
              [](const auto& a, const auto& b) { return rank(*a.field) < rank(*b.field); });
    if (path.ranges.size() < 2) continue;
    path.ranges = {
        *std::min_element(path.ranges.begin(), path.ranges.end(),
                          [](const auto& a, const auto& b) { return breadth(a) < breadth(b); })};
  }
  return paths;
}

}  // namespace leveret::exchange
