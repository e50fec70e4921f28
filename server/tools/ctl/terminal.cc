#include "server/tools/ctl/terminal.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <spdlog/spdlog.h>
#include <sys/ioctl.h>
#include <system_error>
#include <unistd.h>

#include "protocol/base/words.h"
#include "server/runtime/process/printable_text.h"

namespace leveret::ctl {
namespace {

struct CodePointRange {
  char32_t first;
  char32_t last;
  std::size_t width;
};

// Combining marks, East Asian scripts and emoji. wcwidth() would need a UTF-8 locale, which a
// container often lacks.
constexpr auto kUnusualWidths = std::to_array<CodePointRange>({{0x300, 0x36f, 0},
                                                               {0x1100, 0x115f, 2},
                                                               {0x200b, 0x200f, 0},
                                                               {0x2e80, 0xa4cf, 2},
                                                               {0xac00, 0xd7a3, 2},
                                                               {0xf900, 0xfaff, 2},
                                                               {0xfe00, 0xfe0f, 0},
                                                               {0xff01, 0xff60, 2},
                                                               {0x1f300, 0x1faff, 2},
                                                               {0x20000, 0x3fffd, 2}});

// Removes the first character of non-empty text, and returns its width.
std::size_t take_character(std::string_view& text) {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  std::size_t size = 1;
  while (size < std::min<std::size_t>(text.size(), 4) && (byte(size) & 0xc0) == 0x80) ++size;
  char32_t code = size == 1 ? byte(0) : byte(0) & (0x7fU >> size);
  for (std::size_t i = 1; i < size; ++i) code = code << 6 | (byte(i) & 0x3fU);
  text.remove_prefix(size);
  for (const CodePointRange& range : kUnusualWidths) {
    if (code >= range.first && code <= range.last) return range.width;
  }
  return 1;
}

}  // namespace

bool is_terminal(std::FILE* stream) {
  return ::isatty(::fileno(stream)) != 0;
}

TerminalSize terminal_size(std::FILE* stream) {
  winsize size{};
  if (::ioctl(::fileno(stream), TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || size.ws_row == 0)
    return {};
  return {size.ws_col, size.ws_row};
}

std::string printable(std::string_view text) {
  spdlog::memory_buf_t safe;
  server::append_printable(text, &safe);
  return fmt::to_string(safe);
}

std::string printable_lines(std::string_view text) {
  std::string safe;
  for (std::size_t at = 0; (at = text.find_first_of("\n\t")) != text.npos;) {
    safe += printable(text.substr(0, at));
    safe += text[at];
    text.remove_prefix(at + 1);
  }
  return safe + printable(text);
}

void write_text(std::FILE* stream, std::string_view text) {
  const std::string output = is_terminal(stream) ? printable_lines(text) : std::string(text);
  const bool failed = std::fwrite(output.data(), 1, output.size(), stream) < output.size();
  // There is no place left to report that standard error has failed.
  if (failed && stream != stderr)
    throw std::system_error(errno, std::generic_category(), "cannot write the output");
}

std::size_t display_width(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) width += take_character(text);
  return width;
}

std::string truncate_text(std::string_view text, std::size_t width) {
  if (display_width(text) <= width) return std::string(text);
  if (width == 0) return "";
  std::string_view rest = text;
  std::size_t kept_bytes = 0;
  for (std::size_t used = take_character(rest); used < width; used += take_character(rest))
    kept_bytes = text.size() - rest.size();
  return std::string(text.substr(0, kept_bytes)) + "…";
}

std::vector<std::string> wrap_text(std::string_view text, std::size_t width) {
  std::vector<std::string> lines;
  for (const std::string& word : split_words(text, " ")) {
    if (lines.empty() || display_width(lines.back()) + 1 + display_width(word) > width) {
      lines.push_back(word);
    } else {
      lines.back().append(" ").append(word);
    }
  }
  return lines;
}

}  // namespace leveret::ctl
