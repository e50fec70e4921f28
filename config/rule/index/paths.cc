#include "config/rule/index/paths.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "config/rule/evaluate.h"
#include "config/rule/like.h"

namespace leveret::config::rule {
namespace planning {
namespace {

using Paths = std::vector<IndexPath>;
using Test = IndexCondition::Test;

// AND multiplies the numbers of paths of its operands, up to this limit. Beyond it conditions are
// left out, which is safe because it only adds candidates.
constexpr std::size_t kProductMax = 64;
// The end of a range of texts that has no upper bound. It follows kAboveAllText.
constexpr std::string_view kNoEnd = "\xFF\xFF";

Paths undecided() {
  return Paths(1);
}

Paths always() {
  return {{.decides = true}};
}

Paths only(IndexCondition condition, bool decides = true) {
  Paths paths(1);
  paths.front().conditions.push_back(std::move(condition));
  paths.front().decides = decides;
  return paths;
}

const Expression* find_part(const Expression& in, Operator op) {
  if (in.op == op) return &in;
  for (const Expression& operand : in.operands) {
    if (const Expression* found = find_part(operand, op)) return found;
  }
  return nullptr;
}

// Whether the part has an operator from `first` to `last`.
bool has_operator(const Expression& part, Operator first, Operator last) {
  const auto has_it = [=](const Expression& one) { return has_operator(one, first, last); };
  return (part.op >= first && part.op <= last) || std::ranges::any_of(part.operands, has_it);
}

Expression copy_of(const Expression& part) {
  Expression copy{part.op, part.depth, part.dialect, part.constant, nullptr, part.field, {}};
  if (part.text) {
    copy.text = std::make_unique<const std::string>(*part.text);
    copy.constant.text = *copy.text;
  }
  copy.operands.reserve(part.operands.size());
  for (const Expression& operand : part.operands) copy.operands.push_back(copy_of(operand));
  return copy;
}

void add_condition(const IndexCondition& more, bool is_same_element, IndexPath* path) {
  // Two ranges on a field with [*] may be met by different elements.
  const bool may_merge = more.is_range() && (is_same_element || !more.subject.field->has_each);
  for (IndexCondition& known : path->conditions) {
    if (!may_merge || known.test != more.test) continue;
    if (known.subject.key.view() != more.subject.key.view()) continue;
    known.low = std::max(known.low, more.low);
    known.high = std::min(known.high, more.high);
    if (more.text_low.view() > known.text_low.view()) known.text_low = more.text_low;
    if (more.text_end.view() < known.text_end.view()) known.text_end = more.text_end;
    return;
  }
  if (is_same_element && !path->conditions.empty()) path->decides = false;
  if (path->conditions.size() < IndexPath::kConditionsMax) return path->conditions.push_back(more);
  path->decides = false;
  IndexCondition& widest =
      *std::ranges::max_element(path->conditions, {}, &IndexCondition::breadth);
  if (more.breadth() < widest.breadth()) widest = more;
}

// Finds the paths of a rule, or of the condition of a kAny.
class Planner final : private FieldSource {
 public:
  // `list` is the field of the kAny, or null.
  explicit Planner(std::shared_ptr<const Field> list) : list_(std::move(list)) {}

  Paths paths_of(const Expression& rule) {
    const std::vector<Expression>& operands = rule.operands;
    switch (rule.op) {
      case Operator::kConstant:
        return holds(rule, *this) ? always() : undecided();
      case Operator::kField:
      case Operator::kElement:
        return equality(subject_of(rule), Value::of_boolean(true));
      case Operator::kEqual:
      case Operator::kIn:
      case Operator::kOr:
        return alternatives(rule);
      case Operator::kLess:
      case Operator::kLessOrEqual:
        return ordered(operands[0], operands[1], rule.op == Operator::kLess);
      case Operator::kGreater:
      case Operator::kGreaterOrEqual:
        return ordered(operands[1], operands[0], rule.op == Operator::kGreater);
      case Operator::kBetween:
        return both(ordered(operands[1], operands[0], false),
                    ordered(operands[0], operands[2], false));
      case Operator::kLike:
        return like(subject_of(operands[0]), operands[1].constant.text);
      case Operator::kNot:
        return negation(operands[0]);
      case Operator::kAnd:
        return conjunction(rule);
      case Operator::kAny:
        return Planner(operands[1].field).paths_of(operands[0]);
      default:
        return undecided();
    }
  }

 private:
  // Constants are computed for a message without fields.
  Value get(const Field&) override { return {}; }
  Elements get_each(const Field&) override { return {}; }

  // Returns NULL if the part depends on the message, since every function of NULL is NULL.
  Value constant_of(const Expression& part) {
    return part.op < Operator::kEqual ? compute(part, {}, *this) : Value{};
  }

  std::optional<Subject> subject_of(const Expression& part) const {
    if (part.op >= Operator::kEqual) return std::nullopt;
    const Expression* source = find_part(part, list_ ? Operator::kElement : Operator::kField);
    if (source == nullptr) return std::nullopt;
    Subject subject = Subject::of(list_ ? list_ : source->field);
    if (source == &part) return subject;
    // The index computes each subject in full, whatever the rule's other terms say. With
    // arithmetic, every rule may have a subject of its own, so that must not read a whole array or
    // text.
    if (has_operator(part, Operator::kAdd, Operator::kRemainder) &&
        (list_ || has_operator(part, Operator::kLength, Operator::kUpper)))
      return std::nullopt;
    subject.function = std::make_shared<const Expression>(copy_of(part));
    subject.key = SharedString(exact_key(part).append(subject.key.view()));
    return subject;
  }

  // Unlike fingerprint(), this tells 1 from 1.0, with which large integers give other results.
  static std::string exact_key(const Expression& part) {
    std::string key = "(";
    key += static_cast<char>(part.op);
    key += static_cast<char>(part.constant.kind);
    if (part.operands.empty()) key += fingerprint(part);
    for (const Expression& operand : part.operands) key += exact_key(operand);
    return key;
  }

  static Paths equality(const std::optional<Subject>& subject, const Value& value) {
    if (!subject || value.kind == Value::Kind::kNull || value.kind == Value::Kind::kOpaque)
      return undecided();
    return only(IndexCondition::equal(*subject, value));
  }

  Paths negation(const Expression& negated) const {
    if (negated.op != Operator::kIsNull) return undecided();
    const std::optional<Subject> subject = subject_of(negated.operands[0]);
    return subject ? only({*subject, Test::kNotNull}) : undecided();
  }

  // Returns the paths for a < b if `is_strict`, and otherwise for a <= b.
  Paths ordered(const Expression& a, const Expression& b, bool is_strict) {
    std::optional<Subject> subject = subject_of(a);
    const bool is_upper = subject.has_value();
    if (!is_upper) subject = subject_of(b);
    if (!subject) return undecided();
    const Value bound = constant_of(is_upper ? b : a);
    if (bound.text.starts_with(kAboveAllText)) return undecided();
    if (bound.kind == Value::Kind::kText) {
      IndexCondition range{*subject, Test::kTextRange};
      std::string text(bound.text);
      if (is_upper != is_strict) text += '\0';  // This gives the next text.
      if (!is_upper) range.text_low = SharedString(text);
      range.text_end = SharedString(is_upper ? std::string_view(text) : kNoEnd);
      return only(std::move(range));
    }
    if (!bound.is_number()) return undecided();
    IndexCondition range{*subject, Test::kNumberRange};
    // Larger integers are rounded, so the range must include its bound and cannot decide.
    const bool is_exact = std::abs(bound.real) < 0x1p53;
    const double inner = std::nextafter(bound.real, is_upper ? range.low : range.high);
    (is_upper ? range.high : range.low) = is_exact && is_strict ? inner : bound.real;
    return only(std::move(range), is_exact);
  }

  static Paths starts_with(const Subject& subject, Test test, std::string start) {
    if (start.empty()) return undecided();
    IndexCondition range{.subject = subject, .test = test, .text_low = SharedString(start)};
    start.back() = static_cast<char>(start.back() + 1);
    range.text_end = SharedString(start);
    return only(std::move(range));
  }

  Paths like(const std::optional<Subject>& subject, std::string_view pattern) const {
    if (!subject) return undecided();
    const std::string_view prefix = like_prefix(pattern);
    if (prefix == pattern) return equality(subject, Value::of_text(pattern));
    const std::string_view suffix = like_suffix(pattern);
    Paths paths =
        both(starts_with(*subject, Test::kTextRange, std::string(prefix)),
             starts_with(*subject, Test::kReversedTextRange, {suffix.rbegin(), suffix.rend()}));
    pattern.remove_prefix(prefix.size());
    pattern.remove_suffix(suffix.size());
    paths.front().decides = prefix.empty() != suffix.empty() && pattern == *compile_like("%", "");
    return paths;
  }

  Paths both(const Paths& a, const Paths& b) const {
    if (a.size() * b.size() > std::max({kProductMax, a.size(), b.size()}))
      return both(a.size() < b.size() ? b : a, undecided());
    Paths product;
    for (const IndexPath& left : a) {
      for (const IndexPath& right : b) {
        IndexPath& path = product.emplace_back(left);
        path.decides &= right.decides;
        for (const IndexCondition& more : right.conditions)
          add_condition(more, list_ != nullptr, &path);
      }
    }
    return product;
  }

  // An equality is treated as an IN with one value.
  Paths alternatives(const Expression& rule) {
    const bool is_or = rule.op == Operator::kOr;
    const std::optional<Subject> subject = subject_of(rule.operands[0]);
    const Value constant = constant_of(rule.operands[0]);
    Paths all;
    for (std::size_t i = is_or ? 0 : 1; i < rule.operands.size(); ++i) {
      const Expression& operand = rule.operands[i];
      Paths more = is_or     ? paths_of(operand)
                   : subject ? equality(subject, constant_of(operand))
                             : equality(subject_of(operand), constant);
      if (more.front().conditions.empty()) return more;
      std::move(more.begin(), more.end(), std::back_inserter(all));
    }
    return all;
  }

  Paths conjunction(const Expression& rule) {
    // Simple terms are kept apart, so that the limit of the product never leaves them out.
    Paths simple = always();
    std::vector<Paths> lists;
    for (const Expression& operand : rule.operands) {
      Paths part = paths_of(operand);
      if (part.size() == 1) {
        simple = both(simple, part);
      } else {
        lists.push_back(std::move(part));
      }
    }
    // A long list comes last, so that it is not copied for each of the others.
    std::stable_sort(lists.begin(), lists.end(),
                     [](const Paths& a, const Paths& b) { return a.size() < b.size(); });
    Paths product = always();
    for (const Paths& list : lists) product = both(product, list);
    return both(simple, product);
  }

  const std::shared_ptr<const Field> list_;
};

// Among equals the body comes last, so that it is not parsed for rules that a header excludes.
auto position_of(const IndexCondition& condition) {
  return std::tuple(condition.is_range(), condition.breadth(),
                    condition.subject.field->reads_body(), condition.subject.key.view());
}

}  // namespace
}  // namespace planning

Subject Subject::of(std::shared_ptr<const Field> field) {
  SharedString key(static_cast<char>(field->kind) + field->name);
  return {std::move(field), nullptr, std::move(key)};
}

IndexCondition IndexCondition::equal(Subject subject, const Value& value) {
  IndexCondition condition{std::move(subject), Test::kEqual, value};
  condition.text_low = SharedString(value.text);
  condition.value.text = condition.text_low.view();
  return condition;
}

double IndexCondition::breadth() const {
  constexpr double kNarrowMax = 0.25;
  if (!is_range()) return test == Test::kEqual ? 0 : kNarrowMax;
  if (test != Test::kNumberRange)
    return text_low.empty() || text_end.view() == planning::kNoEnd ? 1 : 0;
  if (std::isinf(low) || std::isinf(high)) return 1;
  // A range that is narrow compared with its bounds has few messages.
  const double share = (high - low) / (1 + std::abs(high) + std::abs(low));
  return share < kNarrowMax ? std::max(share, 0.0) : 1;
}

std::vector<IndexPath> index_paths(const Expression& rule) {
  std::vector<IndexPath> paths = planning::Planner(nullptr).paths_of(rule);
  for (IndexPath& path : paths) {
    std::ranges::sort(path.conditions, {}, planning::position_of);
    // The index rounds unsigned numbers that the dialects tell apart.
    if (rule.dialect != Dialect::kNative) path.decides = false;
  }
  return paths;
}

}  // namespace leveret::config::rule
