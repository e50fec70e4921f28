#include "config/rule/index/paths.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <numeric>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "config/rule/evaluate.h"
#include "config/rule/index/word_filter.h"
#include "config/rule/like.h"

namespace leveret::config::rule {
namespace planning {
namespace {

using Paths = std::vector<IndexPath>;
using Test = IndexCondition::Test;

// AND multiplies the numbers of paths of its operands, up to this limit. Beyond it conditions are
// left out, which is safe because it only adds candidates.
constexpr std::size_t kProductMax = 64;
// Each word of a pattern can cost a pass over the text.
constexpr std::size_t kWordsMax = 3;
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

// Finds the parts that read the message.
void find_sources(Expression& in, std::vector<Expression*>* found) {
  if (in.op == Operator::kField || in.op == Operator::kElement) found->push_back(&in);
  for (Expression& operand : in.operands) find_sources(operand, found);
}

// Whether the part has an operator from `first` to `last`.
bool has_operator(const Expression& part, Operator first, Operator last) {
  const auto has_it = [=](const Expression& one) { return has_operator(one, first, last); };
  return (part.op >= first && part.op <= last) || std::ranges::any_of(part.operands, has_it);
}

void add_condition(const IndexCondition& more, IndexPath* path) {
  // Two ranges on a field with [*] may be met by different elements.
  const bool may_merge =
      more.is_range() && (more.subject.picked_by != 0 || !more.subject.field->has_each);
  for (IndexCondition& known : path->conditions) {
    if (!may_merge || known.test != more.test || known.subject.picked_by != more.subject.picked_by)
      continue;
    if (known.subject.key.view() != more.subject.key.view()) continue;
    known.low = std::max(known.low, more.low);
    known.high = std::min(known.high, more.high);
    if (more.text_low.view() > known.text_low.view()) known.text_low = more.text_low;
    if (more.text_end.view() < known.text_end.view()) known.text_end = more.text_end;
    return;
  }
  if (path->conditions.size() < IndexPath::kConditionsMax) return path->conditions.push_back(more);
  path->decides = false;
}

bool has_list(const Paths& term) {
  return std::ranges::any_of(term, [](const IndexPath& path) {
    return std::ranges::any_of(path.conditions, [](const auto& it) { return it.list != nullptr; });
  });
}

void put_behind_lists(Paths& term) {
  if (term.size() == 1) return;
  for (IndexPath& path : term) {
    for (IndexCondition& it : path.conditions) it.follows_lists = it.test == Test::kEqual;
  }
}

// Finds the paths of a rule, or of the condition of a kAny.
class Planner final : private FieldSource {
 public:
  // `list` is the field of a kAny without a variable, or null. `groups` counts the rule's groups.
  Planner(const Expression* list, const RankTerms& rank, std::uint16_t* groups)
      : list_(list), rank_(rank), groups_(groups) {}

  Paths paths_of(const Expression& rule) {
    const std::vector<Expression>& operands = rule.operands;
    switch (rule.op) {
      case Operator::kConstant:
        return holds(rule, *this) ? always() : undecided();
      case Operator::kField:
      case Operator::kElement:
      case Operator::kUnpack:
      case Operator::kExists:
        return equality(as_subject(rule), Value::of_boolean(true));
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
        return any_element(rule);
      case Operator::kIsNull:
        return absence(operands[0], /*decides=*/true);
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

  Paths any_element(const Expression& any) const {
    const Expression& list = any.operands[1];
    Paths paths =
        Planner(any.variable == 0 ? &list : nullptr, rank_, groups_).paths_of(any.operands[0]);
    const std::uint16_t group = ++*groups_;
    for (IndexPath& path : paths) {
      // A group only narrows the search. Some conditions may still be met by another element.
      if (any.variable != 0 || path.conditions.size() > 1) path.decides = false;
      for (IndexCondition& condition : path.conditions) {
        Subject& subject = condition.subject;
        subject.picked_by = 0;
        if (any.variable != 0 && subject.variable == any.variable) subject.group = group;
      }
    }
    return paths;
  }

  std::optional<Subject> subject_of(const Expression& part) const {
    return part.op < Operator::kEqual ? as_subject(part) : std::nullopt;
  }

  // REQUIRES: the condition on the part cannot be met if one of its fields is missing.
  std::optional<Subject> as_subject(Expression part) const {
    std::vector<Expression*> sources;
    find_sources(part, &sources);
    const auto is_element = [](const Expression* it) {
      return it->op == Operator::kElement || it->variable != 0;
    };
    const auto elements = std::ranges::count_if(sources, is_element);
    if (sources.empty() || elements > 1) return std::nullopt;
    Expression* source =
        elements == 0 ? sources.front() : *std::ranges::find_if(sources, is_element);
    if (list_ && source->op != Operator::kElement) return std::nullopt;
    Subject subject = Subject::of((list_ ? list_ : source)->field);
    subject.variable = (list_ ? list_ : source)->variable;
    if (elements > 0) {
      subject.picked_by = static_cast<std::uint8_t>(1 + source->variable);
      *source = {};
      source->op = Operator::kElement;
    }
    if (source == &part) return subject;
    // The index computes each subject in full, whatever the rule's other terms say. With
    // arithmetic, every rule may have a subject of its own, so that must not read a whole array or
    // text.
    if (has_operator(part, Operator::kAdd, Operator::kRemainder) &&
        (elements > 0 || has_operator(part, Operator::kLength, Operator::kSubstring)))
      return std::nullopt;
    subject.function = std::make_shared<const Expression>(part);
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
    return only(IndexCondition::equal(*subject, value), !value.is_wide());
  }

  Paths absence(const Expression& part, bool decides) const {
    std::optional<Subject> subject = subject_of(part);
    if (!subject || subject->function) return undecided();
    subject->expects_null = true;
    subject->key = SharedString(std::string("null ").append(subject->key.view()));
    return only({*subject, Test::kNull}, decides);
  }

  Paths negation(const Expression& negated) {
    const std::vector<Expression>& operands = negated.operands;
    if (negated.op == Operator::kExists) return absence(operands[0], /*decides=*/false);
    if (negated.op == Operator::kIsDistinct) return alternatives(negated);
    if (negated.op == Operator::kBetween && negated.dialect == Dialect::kNative) {
      const Paths sides{ordered(operands[0], operands[1], true).front(),
                        ordered(operands[2], operands[0], true).front()};
      return sides[0].conditions.empty() || sides[1].conditions.empty() ? undecided() : sides;
    }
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

  static Paths like(const std::optional<Subject>& subject, std::string_view pattern) {
    if (!subject) return undecided();
    const std::string_view prefix = like_prefix(pattern);
    if (prefix == pattern) return equality(subject, Value::of_text(pattern));
    const std::string_view suffix = like_suffix(pattern);
    Paths paths =
        both(starts_with(*subject, Test::kTextRange, std::string(prefix)),
             starts_with(*subject, Test::kReversedTextRange, {suffix.rbegin(), suffix.rend()}));
    std::vector<std::string_view> words = like_inner_words(pattern);
    std::ranges::stable_sort(words, std::greater(), &std::string_view::size);
    words.resize(std::min(words.size(), kWordsMax));
    for (std::string_view word : words) {
      for (; !word.empty(); word.remove_prefix(std::min(word.size(), WordFilter::kWordBytesMax))) {
        add_condition({.subject = *subject,
                       .test = Test::kWord,
                       .text_low = SharedString(word.substr(0, WordFilter::kWordBytesMax))},
                      &paths.front());
      }
    }
    const std::string any = *compile_like("%", "");
    paths.front().decides =
        paths.front().conditions.size() == 1 &&
        (pattern == std::string(prefix) + any || pattern == any + std::string(suffix) ||
         (!words.empty() && pattern == any + std::string(words.front()) + any));
    return paths;
  }

  static bool fits(std::size_t a, std::size_t b) { return a * b <= std::max({kProductMax, a, b}); }

  static Paths both(const Paths& a, const Paths& b) {
    Paths product;
    for (const IndexPath& left : a) {
      for (const IndexPath& right : b) {
        IndexPath& path = product.emplace_back(left);
        path.decides &= right.decides;
        for (const IndexCondition& more : right.conditions) add_condition(more, &path);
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

  static std::size_t longest(const Paths& paths) {
    std::size_t most = 0;
    for (const IndexPath& path : paths) most = std::max(most, path.conditions.size());
    return most;
  }

  Paths conjunction(const Expression& rule) {
    std::vector<Paths> terms;
    terms.reserve(rule.operands.size());
    for (const Expression& operand : rule.operands) terms.push_back(paths_of(operand));
    std::vector<std::size_t> chosen(terms.size());
    std::iota(chosen.begin(), chosen.end(), 0);
    if (fitting(terms, chosen).size() < terms.size()) chosen = fitting(terms, rank_(terms));
    if (std::ranges::any_of(terms, has_list)) std::ranges::for_each(terms, put_behind_lists);
    // A long list comes last, so that it is not copied for each of the others.
    std::ranges::sort(chosen, {}, [&](std::size_t i) { return std::pair(terms[i].size(), i); });
    Paths product = chosen.size() == terms.size() ? always() : undecided();
    for (const std::size_t i : chosen) product = both(product, terms[i]);
    return product;
  }

  // Takes the terms in this order, and skips those that would exceed a limit.
  static std::vector<std::size_t> fitting(const std::vector<Paths>& terms,
                                          const std::vector<std::size_t>& order) {
    std::vector<std::size_t> chosen;
    std::size_t paths = 1;
    std::size_t conditions = 0;
    for (const std::size_t i : order) {
      const std::size_t more = longest(terms[i]);
      if (!fits(paths, terms[i].size()) || conditions + more > IndexPath::kConditionsMax) continue;
      paths *= terms[i].size();
      conditions += more;
      chosen.push_back(i);
    }
    return chosen;
  }

  const Expression* const list_;
  const RankTerms& rank_;
  std::uint16_t* const groups_;
};

// Among equals the body comes last, so that it is not parsed for rules that a header excludes.
auto position_of(const IndexCondition& condition) {
  return std::tuple(condition.is_movable(), condition.breadth(), condition.test == Test::kWord,
                    condition.follows_lists, condition.subject.field->reads_body(),
                    condition.subject.key.view());
}

// Numbers the groups of a path from 1 on, so that similar paths share their edges.
void renumber_groups(IndexPath* path) {
  std::vector<std::uint16_t> groups;
  for (IndexCondition& condition : path->conditions) {
    Subject& subject = condition.subject;
    if (subject.group == 0) continue;
    auto known = std::ranges::find(groups, subject.group);
    if (known == groups.end()) known = groups.insert(known, subject.group);
    subject.group = static_cast<std::uint16_t>(1 + (known - groups.begin()));
    subject.key =
        SharedString(("group " + std::to_string(subject.group) + " ").append(subject.key.view()));
  }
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
  if (!is_movable()) return test == Test::kEqual ? 0 : kNarrowMax;
  if (!is_range()) return 1;
  if (test != Test::kNumberRange)
    return text_low.empty() || text_end.view() == planning::kNoEnd ? 1 : 0;
  if (std::isinf(low) || std::isinf(high)) return 1;
  // A range that is narrow compared with its bounds has few messages.
  const double share = (high - low) / (1 + std::abs(high) + std::abs(low));
  return share < kNarrowMax ? std::max(share, 0.0) : 1;
}

std::vector<IndexPath> index_paths(const Expression& rule, const RankTerms& rank) {
  std::uint16_t groups = 0;
  std::vector<IndexPath> paths = planning::Planner(nullptr, rank, &groups).paths_of(rule);
  for (IndexPath& path : paths) {
    std::ranges::sort(path.conditions, {}, planning::position_of);
    planning::renumber_groups(&path);
    // The index follows the type rules of the native language.
    if (rule.dialect != Dialect::kNative) path.decides = false;
  }
  return paths;
}

}  // namespace leveret::config::rule
