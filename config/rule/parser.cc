#include "config/rule/parser.h"

#include <algorithm>
#include <span>
#include <utility>

#include "config/rule/dialects.h"
#include "config/rule/lexer.h"
#include "config/rule/like.h"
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
constexpr auto kSums = std::to_array<Spelling>({{"+", Operator::kAdd}, {"-", Operator::kSubtract}});
constexpr auto kProducts = std::to_array<Spelling>(
    {{"*", Operator::kMultiply}, {"/", Operator::kDivide}, {"%", Operator::kRemainder}});
constexpr auto kFunctions = std::to_array<Spelling>({{"LOWER", Operator::kLower},
                                                     {"UPPER", Operator::kUpper},
                                                     {"LENGTH", Operator::kLength},
                                                     {"CAST", Operator::kToNumber}});
// Operators of other languages, each with the one that rules use instead.
constexpr auto kForeignOperators = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"==", "="}, {"===", "="}, {"!==", "<>"}, {"&&", "AND"}, {"||", "OR"}, {"!", "NOT"}});
constexpr const char* kTooDeep = "a depth of at most 64 levels";
constexpr const char* kListExpected = "a list in parentheses, or a header or JSON field";

Expression constant(const Value& value) {
  Expression result;
  result.constant = value;
  return result;
}

Expression text_constant(std::string text) {
  Expression result;
  result.text = std::make_unique<const std::string>(std::move(text));
  result.constant = Value::of_text(*result.text);
  return result;
}

bool may_be_anything(const Expression& part) {
  return part.op == Operator::kField ||
         (part.op == Operator::kConstant && part.constant.kind == Value::Kind::kNull);
}

bool may_be_condition(const Expression& part) {
  return may_be_anything(part) || part.op >= Operator::kEqual ||
         part.constant.kind == Value::Kind::kBoolean;
}

bool may_be_number(const Expression& part) {
  return may_be_anything(part) || part.constant.is_number() ||
         (part.op >= Operator::kAdd && part.op <= Operator::kToNumber);
}

bool may_be_text(const Expression& part) {
  return may_be_anything(part) || part.constant.kind == Value::Kind::kText ||
         part.op == Operator::kLower || part.op == Operator::kUpper;
}

bool may_have_path(const Field& field) {
  return field.kind == Field::Kind::kHeader || field.kind == Field::Kind::kNestedHeader ||
         field.kind == Field::Kind::kBody || field.kind == Field::Kind::kJson;
}

// REQUIRES: may_have_path(*field).
void add_step(Field* field, Field::Step step) {
  if (field->kind == Field::Kind::kHeader) {
    field->kind = Field::Kind::kNestedHeader;
    add_step(field, std::exchange(field->name, "header"));
  }
  if (field->kind == Field::Kind::kBody) field->kind = Field::Kind::kJson;
  if (const auto* member = std::get_if<std::string>(&step)) {
    field->name += "." + std::to_string(member->size()) + ":" + *member;
  } else if (const auto* index = std::get_if<std::size_t>(&step)) {
    field->name += "[" + std::to_string(*index);
  } else {
    field->name += std::get<Field::Each>(step).or_self ? "[?" : "[*";
    field->has_each = true;
  }
  field->path.push_back(std::move(step));
}

Expression field_expression(Field field) {
  field.hash = std::hash<std::string>()(field.name);
  Expression result;
  result.op = Operator::kField;
  result.field = std::make_shared<const Field>(std::move(field));
  return result;
}

// Makes the field report the size of an array. Other fields do not pay for the counting.
Expression with_counted_elements(Field field) {
  field.counts_elements = true;
  // Values are cached by name.
  if (!field.path.empty()) field.name += "#";
  return field_expression(std::move(field));
}

void set_dialect(Expression* part, Dialect dialect) {
  part->dialect = dialect;
  for (Expression& operand : part->operands) set_dialect(&operand, dialect);
}

// A recursive descent parser. After the first error every token is kEnd, so all levels return.
class Parser {
 public:
  Parser(std::string_view text, Dialect dialect) : dialect_(dialect), text_(text), rest_(text) {
    advance();
  }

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

  Token advance() {
    const Token taken = std::exchange(token_, take_token(&rest_, dialect_));
    if (token_.kind == Token::Kind::kUnclosed) fail("a closing quote");
    for (const auto& [foreign, own] : kForeignOperators) {
      if (token_.text == foreign) fail("the operator " + std::string(own));
    }
    taken_ = taken;
    return taken;
  }

  bool take(std::string_view wanted) {
    const bool there = token_.is(wanted);
    if (there) advance();
    return there;
  }

  std::optional<Operator> take_operator(std::span<const Spelling> spellings) {
    for (const auto& [text, op] : spellings) {
      if (take(text)) return op;
    }
    return std::nullopt;
  }

  void expect(std::string_view wanted) {
    if (!take(wanted)) fail("'" + std::string(wanted) + "'");
  }

  void fail(const std::string& expected) { fail_at(token_, expected); }

  void fail_at(const Token& at, const std::string& expected) {
    if (!error_.empty()) return;
    constexpr std::size_t kShownMax = 30;
    const auto column =
        1 + std::count_if(text_.data(), at.text.data(), [](char c) { return (c & 0xC0) != 0x80; });
    const std::string shown(at.text.substr(0, protocol::utf8_cut(at.text, kShownMax)));
    error_ = "column " + std::to_string(column) + ": expected " + expected + ", found " +
             (shown.empty() ? "the end" : shown);
    rest_ = {};
    token_ = {};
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
    if (!part->field || !part->field->has_each) return;
    if (*list) fail_at(last_list_, "at most one array in a comparison");
    *list = std::exchange(*part, make(Operator::kElement));
  }

  Expression for_any(Expression condition, std::optional<Expression> list) {
    if (!list) return condition;
    return make(Operator::kAny, std::move(condition), std::move(*list));
  }

  // With [*], the negation applies to each element: a[*] NOT LIKE 'x%' is true if any is not.
  Expression finish_predicate(Expression test, bool negated) {
    std::optional<Expression> list;
    for (Expression& operand : test.operands) extract_list(&operand, &list);
    if (negated) test = make(Operator::kNot, std::move(test));
    return for_any(std::move(test), std::move(list));
  }

  // Parses the field after IN. `x IN list` means `list[*] = x`, and NOT IN negates all of that.
  Expression membership(Expression wanted, bool negated) {
    const Token begin = token_;
    if (token_.is_keyword()) fail(kListExpected);
    Field list = field(kListExpected);
    if (!may_have_path(list)) {
      fail_at(begin, kListExpected);
      return wanted;
    }
    // In `x IN items[*].sku`, the values of the field are the list, unless they are arrays too.
    if (!list.has_each) list.spelling += "[*]";
    add_step(&list, Field::Each{.or_self = list.has_each});
    last_list_ = begin;
    Expression any = finish_predicate(
        make(Operator::kEqual, field_expression(std::move(list)), std::move(wanted)), false);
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
    Expression result = sum();
    if (const auto op = take_operator(kComparisons)) {
      return finish_predicate(make(*op, std::move(result), sum()), false);
    }
    const bool is = take("IS");
    const bool negated = take("NOT");
    if (is) {
      expect("NULL");
      result = make(Operator::kIsNull, std::move(result));
    } else if (take("BETWEEN")) {
      result = make(Operator::kBetween, std::move(result), sum());
      expect("AND");
      append(&result, sum());
    } else if (take("IN")) {
      if (is_native() && !token_.is("(")) return membership(std::move(result), negated);
      expect("(");
      result = make(Operator::kIn, std::move(result), sum());
      while (take(",")) append(&result, sum());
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
    return field_expression(field("a value"));
  }

  Expression call() {
    const auto op = take_operator(kFunctions);
    if (!op) {
      fail("one of the functions LOWER, UPPER, LENGTH and CAST");
      return {};
    }
    expect("(");
    const Token begin = token_;
    Expression argument = nested(&Parser::sum);
    if (op == Operator::kToNumber) {
      if (!may_be_text(argument)) argument = as_number(begin, std::move(argument));
      expect("AS");
      expect("NUMBER");
    } else if (!may_be_text(argument)) {
      fail_at(begin, "text or a field");
    }
    expect(")");
    if (op == Operator::kLength && argument.field)
      argument = with_counted_elements(*argument.field);
    return make(*op, std::move(argument));
  }

  std::string name(const char* expected) {
    if (token_.kind == Token::Kind::kWord) return std::string(advance().text);
    if (token_.kind == Token::Kind::kQuotedName) return advance().unquoted();
    fail(expected);
    return {};
  }

  Field field(const char* expected) {
    const Token begin = token_;
    const std::string_view word = begin.text;
    Field result;
    result.name = name(expected);
    if (word == "routing_key") result.kind = Field::Kind::kRoutingKey;
    if (word == "exchange") result.kind = Field::Kind::kExchange;
    if (word == "size") result.kind = Field::Kind::kSize;
    if (word == "body") result.kind = Field::Kind::kBody;
    if (word == "properties" && take(".")) read_property(&result);
    if (may_have_path(result)) read_path(&result);
    if (token_.is(".")) fail("an operator, or double quotes around a header's name with a dot");
    if (!error_.empty()) return result;
    result.spelling.assign(word.data(), taken_.text.data() + taken_.text.size());
    if (result.has_each) last_list_ = begin;
    return result;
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
      if (field->path.size() == kRuleDepthMax) return fail(kTooDeep);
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

  const Dialect dialect_;
  const std::string_view text_;
  std::string_view rest_;
  Token token_;
  Token taken_;      // The token before token_.
  Token last_list_;  // The first token of the latest field with [*].
  std::size_t nesting_ = 0;
  std::string error_;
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
