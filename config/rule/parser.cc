#include "config/rule/parser.h"

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "config/rule/addresses.h"
#include "config/rule/dialects.h"
#include "config/rule/expression_parts.h"
#include "config/rule/lexer.h"
#include "config/rule/like.h"
#include "config/rule/linear_regex.h"
#include "config/rule/text_functions.h"
#include "config/rule/token_reader.h"
#include "config/rule/unpack.h"
#include "protocol/base/words.h"
#include "protocol/utf8.h"

namespace leveret::config::rule {
namespace {

using Spelling = std::pair<std::string_view, Operator>;
constexpr auto kComparisons = std::to_array<Spelling>({{"=", Operator::kEqual},
                                                       {"<>", Operator::kNotEqual},
                                                       {"!=", Operator::kNotEqual},
                                                       {"<", Operator::kLess},
                                                       {"<=", Operator::kLessOrEqual},
                                                       {">", Operator::kGreater},
                                                       {">=", Operator::kGreaterOrEqual}});
constexpr auto kMasks = std::to_array<Spelling>({{"&", Operator::kBitAnd}});
constexpr auto kSums = std::to_array<Spelling>({{"+", Operator::kAdd}, {"-", Operator::kSubtract}});
constexpr auto kProducts = std::to_array<Spelling>(
    {{"*", Operator::kMultiply}, {"/", Operator::kDivide}, {"%", Operator::kRemainder}});
// For all regular expressions of a rule together. This limits the time that parsing takes.
constexpr std::uint64_t kRegexSizeMax = 50000;

constexpr const char* kTooDeep = "a depth of at most 64 levels";
constexpr const char* kListExpected = "a list in parentheses, or a header or JSON field";

void set_dialect(Expression* part, Dialect dialect) {
  part->dialect = dialect;
  for (Expression& operand : part->operands) set_dialect(&operand, dialect);
}

// A recursive descent parser. After the first error every token is kEnd, so all levels return.
class Parser : private TokenReader {
 public:
  Parser(std::string_view text, Dialect dialect) : TokenReader(text, dialect) {}

  std::optional<Expression> parse(std::string* error) {
    Expression rule = as_condition(disjunction());
    if (token_.kind != Token::Kind::kEnd) fail("an operator or the end of the rule");
    if (!is_native()) set_dialect(&rule, dialect_);
    if (error_.empty()) return rule;
    *error = error_;
    return std::nullopt;
  }

 private:
  using Level = Expression (Parser::*)();

  bool is_native() const { return dialect_ == Dialect::kNative; }
  // RabbitMQ accepts an operand of the wrong type. The result is then unknown.
  bool checks_types() const { return dialect_ != Dialect::kAmqpSql; }

  std::optional<Operator> take_operator(std::span<const Spelling> spellings) {
    for (const auto& [text, op] : spellings) {
      if (take(text)) return op;
    }
    return std::nullopt;
  }

  void append(Expression* to, Expression operand) {
    if (operand.depth >= (dialect_ == Dialect::kAmqpSql ? kSqlTokensMax : kRuleDepthMax))
      return fail(kTooDeep);
    to->depth = std::max(to->depth, static_cast<std::uint8_t>(operand.depth + 1));
    to->operands.push_back(std::move(operand));
  }

  template <typename... Operands>
  Expression make(Operator op, Operands... operands) {
    Expression result;
    result.op = op;
    (append(&result, std::move(operands)), ...);
    return result;
  }

  // All recursion passes through this function, which limits its depth.
  Expression nested(Level level) {
    if (++nesting_ > kRuleDepthMax) fail(kTooDeep);
    Expression result = (this->*level)();
    --nesting_;
    return result;
  }

  Expression as_condition(Expression part) {
    if (checks_types() && !may_be_condition(part)) fail("a comparison");
    std::optional<Expression> list;
    extract_list(&part, &list);
    return for_any(std::move(part), std::move(list));
  }

  // Moves a field with [*] from *part to *list, and leaves a kElement in its place. Conditions
  // inside *part have already done that for their own fields.
  void extract_list(Expression* part, std::optional<Expression>* list) {
    if (part->op >= Operator::kEqual) return;
    for (Expression& operand : part->operands) extract_list(&operand, list);
    if (!part->field || !has_many_values(*part->field)) return;
    if (*list) fail_at(last_list_, "at most one array in a comparison");
    *list = std::exchange(*part, make(Operator::kElement));
  }

  Expression for_any(Expression condition, std::optional<Expression> list) {
    if (!list) return condition;
    return make(Operator::kAny, std::move(condition), std::move(*list));
  }

  // As in SQL, a text that is compared with a time is a time too.
  void read_times(std::vector<Expression>* sides) {
    if (std::ranges::count(*sides, Operator::kToTimestamp, &Expression::op) == 0) return;
    for (Expression& side : *sides) {
      if (side.constant.kind != Value::Kind::kText) continue;
      side = constant(timestamp_in(side.constant.text));
      if (!side.constant.is_number()) fail_at(last_text_, "a time such as '2026-01-05T10:00:00Z'");
    }
  }

  // Parses a field that is an array, and returns it with [*].
  Expression elements(const char* expected) {
    const Token begin = token_;
    if (token_.is_keyword()) fail(expected);
    const Expression array = field(expected);
    Field list = *array.field;
    if (may_have_path(list)) {
      // In `x IN items[*].sku`, the values of the field are the list, unless they are arrays too.
      if (!has_many_values(list)) list.spelling += "[*]";
      add_step(&list, Field::Each{.or_self = has_many_values(list)});
    } else {
      fail_at(begin, expected);
    }
    last_list_ = begin;
    return field_expression(std::move(list), array.variable);
  }

  // With [*], the negation applies to each element: a[*] NOT LIKE 'x%' is true if any is not.
  Expression finish_predicate(Expression test, bool negated) {
    if (test.op != Operator::kLike) read_times(&test.operands);
    round_like_packed_float(&test.operands);
    std::optional<Expression> list;
    for (Expression& operand : test.operands) extract_list(&operand, &list);
    if (negated) test = make(Operator::kNot, std::move(test));
    return for_any(std::move(test), std::move(list));
  }

  // Parses the field after IN. `x IN list` means `list[*] = x`, and NOT IN negates all of that.
  Expression membership(Expression wanted, bool negated) {
    Expression any =
        finish_predicate(make(Operator::kEqual, elements(kListExpected), std::move(wanted)), false);
    if (negated) return make(Operator::kNot, std::move(any));
    return any;
  }

  Expression as_number(const Token& begin, Expression part) {
    if (checks_types() && !may_be_number(part)) fail_at(begin, "a number or a field");
    return part;
  }

  Expression junction(std::string_view keyword, Operator op, Level level) {
    Expression first = (this->*level)();
    if (!token_.is(keyword)) return first;
    Expression all = make(op);
    const auto add = [&](Expression part) {
      if (part.op != op) return append(&all, as_condition(std::move(part)));
      for (Expression& operand : part.operands) append(&all, std::move(operand));
    };
    add(std::move(first));
    while (take(keyword)) add((this->*level)());
    return all;
  }

  Expression disjunction() { return junction("OR", Operator::kOr, &Parser::conjunction); }
  Expression conjunction() { return junction("AND", Operator::kAnd, &Parser::negation); }

  Expression negation() {
    if (!take("NOT")) return predicate();
    return make(Operator::kNot, as_condition(nested(&Parser::negation)));
  }

  Expression predicate() {
    Expression result = masked();
    if (const auto op = take_operator(kComparisons)) {
      return finish_predicate(make(*op, std::move(result), masked()), false);
    }
    const bool is = take("IS");
    const bool negated = take("NOT");
    if (is && is_native() && take("DISTINCT")) {
      expect("FROM");
      result = make(Operator::kIsDistinct, std::move(result), masked());
    } else if (is) {
      expect("NULL");
      result = make(Operator::kIsNull, std::move(result));
    } else if (take("BETWEEN")) {
      result = make(Operator::kBetween, std::move(result), masked());
      expect("AND");
      append(&result, masked());
    } else if (take("IN")) {
      if (is_native() && !token_.is("(")) return membership(std::move(result), negated);
      expect("(");
      result = make(Operator::kIn, std::move(result), masked());
      while (take(",")) append(&result, masked());
      expect(")");
    } else if (take("LIKE")) {
      result = make(Operator::kLike, std::move(result), like_pattern());
    } else {
      if (negated) fail("BETWEEN, IN or LIKE");
      return result;
    }
    return finish_predicate(std::move(result), negated);
  }

  std::string text() {
    last_text_ = token_;
    if (token_.kind == Token::Kind::kText) return advance().unquoted();
    fail("text in single quotes");
    return {};
  }

  Expression like_pattern() {
    const Token begin = token_;
    const std::string pattern = text();
    constexpr const char* kTooLong = "a pattern of at most 255 bytes";
    if (is_native() && pattern.size() > kLikeBytesMax) fail_at(begin, kTooLong);
    std::string escape;
    if (take("ESCAPE")) {
      const Token given = token_;
      escape = text();
      if (escape.empty() || character_size(escape) != escape.size()) {
        fail_at(given, "one character");
      }
    }
    const auto compiled = compile_like(pattern, escape, /*escapes_anything=*/!is_native());
    if (compiled && !like_is_searchable(*compiled)) fail_at(begin, kTooLong);
    if (!compiled) fail_at(begin, "%, _ or the escape character after each escape character");
    return text_constant(compiled.value_or(""));
  }

  Expression arithmetic(std::span<const Spelling> spellings, Level level) {
    const Token begin = token_;
    Expression result = (this->*level)();
    while (const auto op = take_operator(spellings)) {
      result = make(*op, as_number(begin, std::move(result)));
      const Token next = token_;
      append(&result, as_number(next, (this->*level)()));
    }
    return result;
  }

  // Unlike in C, & binds more tightly than a comparison, so `flags & 4 = 4` tests a bit.
  Expression masked() { return is_native() ? arithmetic(kMasks, &Parser::sum) : sum(); }
  Expression sum() { return arithmetic(kSums, &Parser::product); }
  Expression product() { return arithmetic(kProducts, &Parser::signed_value); }

  Expression signed_value() {
    const auto sign = take_operator(kSums);
    if (token_.kind == Token::Kind::kNumber) return number(sign == Operator::kSubtract ? "-" : "");
    if (!sign) return value();
    const Token begin = token_;
    return make(*sign, constant(Value::of_integer(0)),
                as_number(begin, nested(&Parser::signed_value)));
  }

  Expression number(std::string digits) {
    const Token given = advance();
    digits += given.text;
    if (auto bytes = binary_literal(digits); bytes && dialect_ == Dialect::kAmqpSql)
      return text_constant(std::move(*bytes));
    const auto literal = number_literal(dialect_, digits);
    if (!literal) fail_at(given, "a number such as 12, 48.31 or 1e6");
    return constant(literal.value_or(Value()));
  }

  Expression value() {
    if (take("(")) {
      Expression inner = nested(&Parser::disjunction);
      expect(")");
      return inner;
    }
    if (token_.kind == Token::Kind::kText) return text_constant(text());
    if (take("TRUE")) return constant(Value::of_boolean(true));
    if (take("FALSE")) return constant(Value::of_boolean(false));
    if (take("NULL")) return constant({});
    if (token_.is_keyword()) fail("a value");
    if (!is_native()) return field_expression(dialect_field());
    // Only the parenthesis makes a name a function, so a header can be called length.
    std::string_view ahead = rest_;
    if (token_.kind == Token::Kind::kWord && take_token(&ahead).is("(")) return call();
    return field("a value");
  }

  Expression call() {
    static constexpr auto kFunctions =
        std::to_array<std::pair<std::string_view, Level>>({{"ABS", &Parser::absolute},
                                                           {"ANY", &Parser::any},
                                                           {"CAST", &Parser::cast},
                                                           {"EXISTS", &Parser::exists},
                                                           {"IN_CIDR", &Parser::in_network},
                                                           {"LENGTH", &Parser::length},
                                                           {"LOWER", &Parser::lower},
                                                           {"REGEXP_LIKE", &Parser::regex},
                                                           {"SUBSTRING", &Parser::substring},
                                                           {"UNPACK", &Parser::unpack},
                                                           {"UPPER", &Parser::upper}});
    for (const auto& [function, arguments] : kFunctions) {
      if (!take(function)) continue;
      expect("(");
      Expression result = nested(arguments);
      expect(")");
      return result;
    }
    std::string names;
    for (const auto& function : kFunctions)
      names.append(names.empty() ? "" : " ").append(function.first);
    fail("a function (" + names + ")");
    return {};
  }

  Expression text_argument() {
    const Token begin = token_;
    Expression argument = masked();
    if (!may_be_text(argument)) fail_at(begin, "text or a field");
    return argument;
  }

  Expression number_argument() {
    const Token begin = token_;
    return as_number(begin, masked());
  }

  // The following functions parse what stands between the parentheses of a call.
  Expression absolute() { return make(Operator::kAbsolute, number_argument()); }
  Expression lower() { return make(Operator::kLower, text_argument()); }
  Expression upper() { return make(Operator::kUpper, text_argument()); }

  Expression length() {
    Expression argument = text_argument();
    return make(Operator::kLength,
                argument.field ? with_counted_elements(argument) : std::move(argument));
  }

  Expression cast() {
    const Token begin = token_;
    Expression argument = masked();
    if (!may_be_text(argument)) argument = as_number(begin, std::move(argument));
    expect("AS");
    if (take("TIMESTAMP")) return make(Operator::kToTimestamp, std::move(argument));
    if (!take("NUMBER")) fail("NUMBER or TIMESTAMP");
    return make(Operator::kToNumber, std::move(argument));
  }

  Expression substring() {
    Expression result = make(Operator::kSubstring, text_argument());
    if (!take("FROM")) expect(",");
    append(&result, number_argument());
    if (take(",") || take("FOR")) append(&result, number_argument());
    return result;
  }

  Expression unpack() {
    Expression bytes = text_argument();
    if (bytes.field && bytes.field->kind == Field::Kind::kBody) {
      Field raw = *bytes.field;
      raw.kind = Field::Kind::kBodyBytes;
      bytes = field_expression(std::move(raw));
    }
    expect(",");
    const Token begin = token_;
    Expression offset = number_argument();
    if (offset.constant.real < 0 || offset.constant.kind == Value::Kind::kReal)
      fail_at(begin, "an offset in bytes, from 0 on");
    expect(",");
    const auto format = PackedFormat::parse(text());
    if (!format) fail_at(last_text_, "the format of one value, such as '<i', '>d' or '8s'");
    return make(Operator::kUnpack, std::move(bytes), std::move(offset),
                constant(Value::of_integer(format ? std::bit_cast<std::int64_t>(*format) : 0)));
  }

  Expression exists() {
    if (token_.is_keyword()) fail("a field");
    return finish_predicate(make(Operator::kExists, field("a field")), false);
  }

  Expression in_network() {
    Expression key = make(Operator::kAddressKey, text_argument());
    expect(",");
    const auto keys = network_keys(text());
    if (!keys) {
      fail_at(last_text_, "a network such as '10.0.0.0/8' or '2001:db8::/32'");
      return {};
    }
    return finish_predicate(make(Operator::kBetween, std::move(key), text_constant(keys->first),
                                 text_constant(keys->second)),
                            false);
  }

  Expression regex() {
    Expression result = make(Operator::kRegex, text_argument());
    expect(",");
    const std::string pattern = text();
    const auto compiled = std::make_shared<const LinearRegex>(pattern);
    if (!compiled->error().empty()) {
      fail_at(last_text_, "a regular expression of RE2 (" +
                              std::string(split_at(compiled->error(), ':').first) + ")");
    } else {
      regex_size_ += compiled->size();
      if (regex_size_ > kRegexSizeMax) fail_at(last_text_, "a simpler regular expression");
    }
    append(&result, text_constant(pattern));
    result.storage = compiled;
    return finish_predicate(std::move(result), false);
  }

  Expression any() {
    if (variables_.size() == kVariablesMax) fail("at most 8 levels of ANY");
    Expression list = elements("an array in a header or in the body");
    expect("AS");
    if (token_.kind != Token::Kind::kWord || token_.is_keyword()) fail("a name for the element");
    Field element = *list.field;
    element.variable_steps = element.path.size();
    element.name += "@";  // Values are cached by name.
    variables_.emplace_back(advance().text, std::move(element));
    expect(",");
    Expression result = make(Operator::kAny, as_condition(disjunction()), std::move(list));
    result.variable = static_cast<std::uint8_t>(variables_.size());
    variables_.pop_back();
    return result;
  }

  std::string name(const char* expected) {
    if (token_.kind == Token::Kind::kWord) return std::string(advance().text);
    if (token_.kind == Token::Kind::kQuotedName) return advance().unquoted();
    fail(expected);
    return {};
  }

  Expression field(const char* expected) {
    const Token begin = token_;
    const std::string_view word = begin.text;
    Field result;
    result.name = name(expected);
    if (word == "routing_key") result.kind = Field::Kind::kRoutingKey;
    if (word == "exchange") result.kind = Field::Kind::kExchange;
    if (word == "size") result.kind = Field::Kind::kSize;
    if (word == "body") result.kind = Field::Kind::kBody;
    auto variable = static_cast<std::uint8_t>(variables_.size());
    while (variable > 0 && variables_[variable - 1].first != word) --variable;
    if (variable > 0) {
      result = variables_[variable - 1].second;
    } else if (word == "properties" && take(".")) {
      read_property(&result);
    }
    if (may_have_path(result)) read_path(&result);
    if (token_.is(".")) fail("an operator, or double quotes around a header's name with a dot");
    if (error_.empty())
      result.spelling.assign(word.data(), taken_.text.data() + taken_.text.size());
    if (has_many_values(result)) last_list_ = begin;
    return field_expression(std::move(result), variable);
  }

  Field dialect_field() {
    const Token begin = token_;
    std::string first = name("a value");
    std::optional<Field> found;
    if (dialect_ == Dialect::kJms) {
      found = jms_field(std::move(first));
    } else if (begin.is("UTC")) {
      expect("(");
      expect(")");
      found = amqp_field(AmqpField::kCurrentTime);
    } else if (begin.is("EXISTS")) {
      expect("(");
      found = exists_field(name("the name of an application property"));
      expect(")");
    } else if (begin.kind == Token::Kind::kWord && take(".")) {
      found = sql_field(first, name("the name of a field"));
    } else {
      found = sql_field("", std::move(first));
    }
    if (!error_.empty()) return {};
    const Token whole{begin.kind, {begin.text.data(), taken_.text.data() + taken_.text.size()}};
    if (!found) {
      fail_at(whole, "a field that filters can read");
      return {};
    }
    found->spelling = whole.text;
    return std::move(*found);
  }

  void read_property(Field* field) {
    const auto* found = std::find(kPropertyNames.begin(), kPropertyNames.end(), token_.text);
    if (found == kPropertyNames.end()) return fail("a property such as content_type or priority");
    field->kind = static_cast<Field::Kind>(static_cast<int>(Field::Kind::kContentType) +
                                           (found - kPropertyNames.begin()));
    field->name = advance().text;
  }

  void read_path(Field* field) {
    while (token_.is(".") || token_.is("[")) {
      if (field->path.size() >= kRuleDepthMax) return fail(kTooDeep);
      if (advance().is(".")) {
        add_step(field, name("the name of a member"));
        continue;
      }
      const auto index = whole_number<std::size_t>(token_.text);
      if (!index && !token_.is("*")) return fail("an index from 0 on, or *");
      advance();
      expect("]");
      add_step(field, index ? Field::Step(*index) : Field::Step(Field::Each()));
    }
  }

  Token last_list_;  // The first token of the latest field with [*].
  Token last_text_;
  // The names that the enclosing calls of ANY give their elements, the outermost first.
  std::vector<std::pair<std::string_view, Field>> variables_;
  std::uint64_t regex_size_ = 0;
  std::size_t nesting_ = 0;
};

}  // namespace

std::optional<Expression> parse(std::string_view text, std::string* error) {
  const Dialect dialect = take_dialect(&text);
  const std::size_t bytes_max = dialect == Dialect::kNative ? kRuleBytesMax : kDialectBytesMax;
  if (text.size() > bytes_max) {
    *error = "column 1: expected a length of at most " + std::to_string(bytes_max) +
             " bytes, found " + std::to_string(text.size());
  } else if (!protocol::valid_utf8(text)) {
    *error = "column 1: expected text in UTF-8";
  } else {
    return Parser(text, dialect).parse(error);
  }
  return std::nullopt;
}

std::shared_ptr<const Field> parse_field(std::string_view text) {
  std::string_view rest = text;
  if (take_dialect(&rest) != Dialect::kNative) return nullptr;
  for (Token token = take_token(&rest); token.kind != Token::Kind::kEnd;
       token = take_token(&rest)) {
    if (token.is("*")) return nullptr;
  }
  // The parser reads conditions, and IS NULL makes one of any value.
  std::string error;
  const auto condition = parse(std::string(text) + " IS NULL", &error);
  if (!condition || condition->op != Operator::kIsNull) return nullptr;
  const Expression& operand = condition->operands.front();
  return operand.op == Operator::kField ? operand.field : nullptr;
}

}  // namespace leveret::config::rule
