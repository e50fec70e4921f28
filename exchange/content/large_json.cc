#include "exchange/content/large_json.h"

#include <algorithm>
#include <string>
#include <variant>

namespace leveret::exchange {

config::rule::Value LargeJson::find(std::string_view text, const config::rule::Field& field) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  text_ = text;
  at_ = text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  for (const config::rule::Field::Step& step : field.path) {
    const auto* name = std::get_if<std::string>(&step);
    const auto* index = std::get_if<std::size_t>(&step);
    const bool exists =
        name != nullptr ? enter_member(*name) : index != nullptr && enter_element(*index);
    if (!exists) return {};
  }
  if (take('{') || take('[')) return {config::rule::Value::Kind::kOpaque};
  return decode(take_value());
}

bool LargeJson::enter_member(std::string_view name) {
  if (!take('{')) return false;
  do {
    const std::string_view key = take_value();
    if (!key.starts_with('"') || !take(':')) return false;
    if (decode(key).text == name) return true;
    take_value();
  } while (take(','));
  return false;
}

bool LargeJson::enter_element(std::size_t index) {
  if (!take('[')) return false;
  for (; index > 0; --index) {
    take_value();
    if (!take(',')) return false;
  }
  return true;
}

void LargeJson::skip_space() {
  at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size());
}

bool LargeJson::take(char expected) {
  skip_space();
  if (at_ == text_.size() || text_[at_] != expected) return false;
  ++at_;
  return true;
}

void LargeJson::skip_string() {
  ++at_;
  while (at_ < text_.size() && text_[at_] != '"') at_ += text_[at_] == '\\' ? 2 : 1;
  at_ = std::min(at_ + 1, text_.size());
}

std::string_view LargeJson::take_value() {
  skip_space();
  const std::size_t begin = at_;
  std::size_t depth = 0;
  while (at_ < text_.size()) {
    const char c = text_[at_];
    if (c == '"') {
      skip_string();
      if (depth == 0) break;
      continue;
    }
    const bool closes = c == '}' || c == ']';
    if (depth == 0 && (closes || c == ',')) break;
    if (closes) --depth;
    if (c == '{' || c == '[') ++depth;
    ++at_;
  }
  return text_.substr(begin, at_ - begin);
}

config::rule::Value LargeJson::decode(std::string_view value) {
  // A longer text keeps its escapes, so that the decoder's buffers stay small.
  constexpr std::size_t kDecodedBytesMax = std::size_t{1} << 20;
  const bool is_long = value.size() > kDecodedBytesMax;
  const bool is_text = value.size() >= 2 && value.starts_with('"') && value.ends_with('"');
  if (is_text && (is_long || value.find('\\') == std::string_view::npos))
    return config::rule::Value::of_text(value.substr(1, value.size() - 2));
  if (is_long) return {};
  static const config::rule::Field kFirstElement{
      config::rule::Field::Kind::kJson, "[0]", {std::size_t{0}}};
  config::rule::WorkBudget budget;
  decoder_.open(std::string("[").append(value).append("]"), budget);
  return decoder_.find(kFirstElement, budget);
}

}  // namespace leveret::exchange
