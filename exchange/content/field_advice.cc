#include "exchange/content/field_advice.h"

#include <algorithm>

#include "config/rule/parser.h"
#include "protocol/base/words.h"

namespace leveret::exchange {

namespace {

std::vector<std::string> other_spellings(const config::rule::Field& field) {
  using Kind = config::rule::Field::Kind;
  const std::string& written = field.spelling;
  std::vector<std::string> all;
  if (field.kind == Kind::kHeader && !property_like(field.name).empty())
    all.push_back("properties." + property_like(field.name));
  if (field.kind == Kind::kHeader || field.kind == Kind::kNestedHeader)
    all.push_back("body." + written);
  // Other products write payload.amount or headers.region.
  if (const std::string rest(split_at(written, '.').second); !rest.empty() && !field.path.empty()) {
    all.push_back("body." + rest);
    all.push_back(rest);
  }
  for (std::size_t dot = written.find('.'); dot != written.npos; dot = written.find('.', dot + 1))
    all.push_back(std::string(written).insert(dot, "[*]"));
  return all;
}

}  // namespace

std::string property_like(std::string_view header) {
  const auto letters = [](std::string_view name) {
    std::string kept = lower_case(name);
    std::erase_if(kept, [](char c) { return c == '-' || c == '_'; });
    return kept;
  };
  for (const std::string_view prefix : {"JMS", "amqp-"}) {
    if (header.starts_with(prefix)) header.remove_prefix(prefix.size());
  }
  const auto* found = std::ranges::find(config::rule::kPropertyNames, letters(header), letters);
  return found == config::rule::kPropertyNames.end() ? "" : std::string(*found);
}

bool FieldAdvisor::has(const std::string& field) {
  constexpr std::uint64_t kParseWork = 2000;
  if (!message_.budget().spend(kParseWork + 16 * field.size())) return false;
  std::string error;
  auto rule = config::rule::parse("EXISTS(" + field + ")", &error);
  return rule && holds(tried_.emplace_back(std::move(*rule)), message_);
}

void FieldAdvisor::advise_on_element(const config::rule::Expression& part,
                                     const config::rule::Field& list,
                                     std::vector<std::string>* advice) {
  for (const auto& operand : part.operands) advise_on_element(operand, list, advice);
  if (!part.field || part.field->kind != config::rule::Field::Kind::kHeader) return;
  const std::string& name = part.field->spelling;
  if (!has(name) && has(list.spelling + (list.spelling.ends_with("[*]") ? "." : "[*].") + name))
    advice->push_back("this message has no header " + name + "; in ANY(... AS i, ...), write i." +
                      name + " for the field of an element");
}

void FieldAdvisor::advise(const config::rule::Expression& part, std::vector<std::string>* advice) {
  using enum config::rule::Operator;
  if (part.op == kIsNull || part.op == kExists || message_.budget().exceeded()) return;
  for (const auto& operand : part.operands) advise(operand, advice);
  if (part.op == kAny && part.variable != 0)
    advise_on_element(part.operands[0], *part.operands[1].field, advice);
  if (!part.field || part.variable != 0) return;
  const std::string& written = part.field->spelling;
  if (has(written)) {
    if (!part.field->counts_elements && !part.field->has_each &&
        part.field->kind != config::rule::Field::Kind::kBody && has(written + "[0]"))
      advice->push_back(written + " is an array in this message; write " + written +
                        "[*] to compare its elements");
    return;
  }
  for (const std::string& other : other_spellings(*part.field)) {
    if (!has(other)) continue;
    std::string text =
        part.field->reads_body() ? "this message has no field " : "this message has no header ";
    return advice->push_back(
        text.append(written).append("; write ").append(other).append(", which it has"));
  }
}

}  // namespace leveret::exchange
