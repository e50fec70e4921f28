#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>
#include <utility>

#include "config/rule/unpack.h"

namespace leveret::config::rule {

Expression constant(const Value& value) {
  Expression result;
  result.constant = value;
  return result;
}

Expression text_constant(std::string text) {
  Expression result;
  const auto stored = std::make_shared<const std::string>(std::move(text));
  result.constant = Value::of_text(*stored);
  result.storage = stored;
  return result;
}

namespace {

bool may_be_anything(const Expression& part) {
  return part.op == Operator::kField ||
         (part.op == Operator::kConstant && part.constant.kind == Value::Kind::kNull);
}

bool unpacks(const Expression& part, PackedFormat::Type first, PackedFormat::Type last) {
  if (part.op != Operator::kUnpack || part.operands.size() < 3) return false;
  const PackedFormat::Type type =
      std::bit_cast<PackedFormat>(part.operands[2].constant.integer).type;
  return type >= first && type <= last;
}

}  // namespace

bool may_be_condition(const Expression& part) {
  return may_be_anything(part) || part.op >= Operator::kEqual ||
         part.constant.kind == Value::Kind::kBoolean ||
         unpacks(part, PackedFormat::Type::kBoolean, PackedFormat::Type::kBoolean);
}

bool may_be_number(const Expression& part) {
  return may_be_anything(part) || part.constant.is_number() ||
         (part.op >= Operator::kAdd && part.op <= Operator::kToNumber) ||
         unpacks(part, PackedFormat::Type::kSigned, PackedFormat::Type::kFloat);
}

bool may_be_text(const Expression& part) {
  return may_be_anything(part) || part.constant.kind == Value::Kind::kText ||
         (part.op >= Operator::kLower && part.op <= Operator::kSubstring) ||
         unpacks(part, PackedFormat::Type::kText, PackedFormat::Type::kText);
}

void round_like_packed_float(std::vector<Expression>* sides) {
  const auto is_float = [](const Expression& part) {
    return unpacks(part, PackedFormat::Type::kFloat, PackedFormat::Type::kFloat) &&
           std::bit_cast<PackedFormat>(part.operands[2].constant.integer).bytes == sizeof(float);
  };
  const auto is_constant = [](const Expression& part) { return part.op == Operator::kConstant; };
  const auto floats = std::ranges::count_if(*sides, is_float);
  if (floats == 0 || floats + std::ranges::count_if(*sides, is_constant) < std::ssize(*sides))
    return;
  for (Expression& side : *sides) {
    const double size = std::abs(side.constant.real);
    if (side.constant.kind == Value::Kind::kReal && size >= FLT_MIN && size <= FLT_MAX)
      side.constant = Value::of_real(static_cast<float>(side.constant.real));
  }
}

bool may_have_path(const Field& field) {
  return field.kind == Field::Kind::kHeader || field.kind == Field::Kind::kNestedHeader ||
         field.kind == Field::Kind::kBody || field.kind == Field::Kind::kJson;
}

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

bool has_many_values(const Field& field) {
  return std::any_of(
      field.path.begin() + static_cast<std::ptrdiff_t>(field.variable_steps), field.path.end(),
      [](const Field::Step& step) { return std::holds_alternative<Field::Each>(step); });
}

Expression field_expression(Field field, std::uint8_t variable) {
  field.hash = std::hash<std::string>()(field.name);
  Expression result;
  result.op = Operator::kField;
  result.variable = variable;
  result.field = std::make_shared<const Field>(std::move(field));
  return result;
}

Expression with_counted_elements(const Expression& part) {
  Field field = *part.field;
  field.counts_elements = true;
  // Values are cached by name.
  if (!field.path.empty()) field.name += "#";
  return field_expression(std::move(field), part.variable);
}

}  // namespace leveret::config::rule
