#include "protocol/stomp/frame.h"

#include <utility>

#include "protocol/base/words.h"
#include "protocol/utf8.h"

namespace leveret::protocol::stomp {

std::string in_quotes(std::string_view text) {
  constexpr std::size_t kShownMax = 100;
  const bool is_long = text.size() > kShownMax;
  std::string shown(is_long ? text.substr(0, utf8_cut(text, kShownMax)) : text);
  // The text also goes into the log.
  const bool is_text = valid_utf8(shown);
  for (char& c : shown) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || (byte >= 0x80 && !is_text)) c = '?';
  }
  return "'" + shown + (is_long ? "...'" : "'");
}

Error invalid_header(std::string_view name, std::string_view value, std::string_view expected) {
  return {"Invalid header", "The header " + in_quotes(name) + " is " + in_quotes(value) +
                                ". It must be " + std::string(expected) + "."};
}

Error missing_header(std::string message, std::string_view name) {
  return {std::move(message), "This frame needs the header " + in_quotes(name) + "."};
}

std::optional<std::uint64_t> header_number(std::string_view value) {
  while (value.starts_with(' ')) value.remove_prefix(1);
  while (value.ends_with(' ')) value.remove_suffix(1);
  return whole_number<std::uint64_t>(value);
}

std::optional<std::string_view> Frame::find(std::string_view name) const {
  for (const Header& header : headers) {
    if (header.name == name) return header.value;
  }
  return std::nullopt;
}

MaybeError Frame::read_flag(std::string_view name, bool* value) const {
  const auto text = find(name);
  if (!text) return std::nullopt;
  // Python's clients write their booleans with a capital letter.
  const bool is_true = *text == "true" || *text == "True";
  if (!is_true && *text != "false" && *text != "False")
    return invalid_header(name, *text, "true or false");
  *value = is_true;
  return std::nullopt;
}

}  // namespace leveret::protocol::stomp
