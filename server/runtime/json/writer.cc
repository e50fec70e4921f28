#include "server/runtime/json/writer.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <fmt/format.h>

#include "protocol/base/base64.h"
#include "protocol/base/words.h"
#include "protocol/big_endian.h"
#include "protocol/utf8.h"

namespace leveret::server {
namespace {

constexpr auto kStandsAsItIs = [] {
  std::array<bool, 256> plain{};
  for (std::size_t c = ' '; c < 0x7F; ++c) plain[c] = c != '"' && c != '\\';
  return plain;
}();

// Appends the first character of the text, and returns its length in bytes.
std::size_t append_escaped(std::string_view text, std::string& out) {
  const auto byte = static_cast<unsigned char>(text.front());
  if (byte == '"' || byte == '\\' || byte == '\n') {
    out += {'\\', byte == '\n' ? 'n' : text.front()};
    return 1;
  }
  if (byte < 0x80) {
    out += fmt::format("\\u{:04x}", byte);
    return 1;
  }
  const std::size_t size = protocol::utf8_character_size(text);
  out += size > 0 ? text.substr(0, size) : "\\ufffd";
  return std::max<std::size_t>(size, 1);
}

}  // namespace

JsonColumns JsonColumns::parse(std::string_view list) {
  constexpr std::size_t kDepthMax = 16;
  JsonColumns all;
  std::vector<std::string> paths = split_words(list, ",");
  // In descending order "a" comes after "a.b", so it replaces the selection with all of "a".
  std::sort(paths.rbegin(), paths.rend());
  for (const std::string& path : paths) {
    std::vector<std::string> names = split_words(path, ".");
    names.resize(std::clamp<std::size_t>(names.size(), 1, kDepthMax));
    JsonColumns* at = &all;
    for (const std::string& name : names) at = &at->below[name];
    at->below.clear();
  }
  return all;
}

void JsonWriter::separate() {
  const char last = text_.empty() ? '[' : text_.back();
  if (last != '[' && last != '{' && last != ':') text_ += ',';
}

void JsonWriter::open(char bracket) {
  separate();
  text_ += bracket;
}

bool JsonWriter::enter(std::string_view name) {
  if (columns_ != nullptr && !columns_->below.empty()) {
    const auto at = columns_->below.find(name);
    if (at == columns_->below.end()) return false;
    columns_ = &at->second;
  }
  value(name);
  text_ += ':';
  return true;
}

void JsonWriter::value(Raw raw) {
  separate();
  text_ += raw.text;
}

void JsonWriter::value(double number) {
  if (!std::isfinite(number)) return value(nullptr);
  if (number == 0) return value(Raw{"0.0"});
  // Clients in typed languages distinguish 1.0 from 1.
  const std::string text = fmt::to_string(number);
  value(Raw{text.find_first_of(".e") == text.npos ? text + ".0" : text});
}

void JsonWriter::value(std::int64_t number) {
  const fmt::format_int digits(number);
  value(Raw{{digits.data(), digits.size()}});
}

void JsonWriter::value(std::string_view text) {
  open('"');
  while (!text.empty()) {
    const auto* special =
        std::find_if(text.begin(), text.end(), [](unsigned char c) { return !kStandsAsItIs[c]; });
    const auto plain = static_cast<std::size_t>(special - text.begin());
    text_.append(text.data(), plain);
    text.remove_prefix(plain);
    if (!text.empty()) text.remove_prefix(append_escaped(text, text_));
  }
  text_ += '"';
}

void JsonWriter::value(protocol::FieldTable table) {
  object([&] {
    for (const auto& entry : table) field(entry.name, entry.value);
  });
}

void JsonWriter::value(const protocol::FieldValue& content) {
  if (content.is_void()) return value(nullptr);
  if (const auto truth = content.boolean()) return value(*truth);
  if (const auto integer = content.integer()) return value(*integer);
  if (const auto number = content.number()) return value(*number);
  if (const auto table = content.table()) return value(*table);
  if (const auto items = content.array()) {
    return array([&] {
      for (const protocol::FieldValue& item : *items) value(item);
    });
  }
  const std::string_view bytes = content.payload;
  if (content.type == 'D') {
    const auto digits = static_cast<std::int32_t>(protocol::load_u32(bytes.data() + 1));
    return value(digits / std::pow(10.0, static_cast<unsigned char>(bytes.front())));
  }
  protocol::valid_utf8(bytes) ? value(bytes)
                              : value("Not UTF-8, base64 is: " + encode_base64(bytes));
}

std::string json_object(const std::function<void(JsonWriter&)>& write, const JsonColumns* columns) {
  JsonWriter out(columns);
  out.object([&] { write(out); });
  return out.take();
}

}  // namespace leveret::server
