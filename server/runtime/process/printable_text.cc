#include "server/runtime/process/printable_text.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <spdlog/fmt/fmt.h>

#include "protocol/utf8.h"

namespace leveret::server {
namespace {

bool is_plain(char c) {
  return c >= 0x20 && c < 0x7f;
}

// The code point if a terminal or a reader of lines would act on it, else 0. Takes a character of
// two or three bytes.
unsigned control_code(std::string_view character) {
  const auto bits = [&](std::size_t i) { return static_cast<unsigned char>(character[i]) & 0x3fu; };
  if (character.size() == 2) {
    const unsigned code = (static_cast<unsigned char>(character[0]) & 0x1fu) << 6 | bits(1);
    return code < 0xa0 ? code : 0;
  }
  const unsigned code =
      (static_cast<unsigned char>(character[0]) & 0x0fu) << 12 | bits(1) << 6 | bits(2);
  // Separators of lines and paragraphs, and what overrides the direction.
  const bool acts = (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
  return acts ? code : 0;
}

}  // namespace

void append_printable(std::string_view text, spdlog::memory_buf_t* out) {
  const auto into = std::back_inserter(*out);
  while (!text.empty()) {
    const auto plain = static_cast<std::size_t>(
        std::find_if_not(text.begin(), text.end(), is_plain) - text.begin());
    out->append(text.data(), text.data() + plain);
    text.remove_prefix(plain);
    if (text.empty()) return;
    const std::size_t size = protocol::utf8_character_size(text);
    const char c = text.front();
    if (c == '\n') {
      fmt::format_to(into, "\\n");
    } else if (c == '\r') {
      fmt::format_to(into, "\\r");
    } else if (c == '\t') {
      fmt::format_to(into, "\\t");
    } else if (size <= 1) {
      fmt::format_to(into, "\\x{:02x}", static_cast<unsigned char>(c));
    } else if (const unsigned code = size < 4 ? control_code(text.substr(0, size)) : 0) {
      fmt::format_to(into, "\\u{:04x}", code);
    } else {
      out->append(text.data(), text.data() + size);
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
}

}  // namespace leveret::server
