#pragma once

#include <cstddef>
#include <cstdio>
#include <fmt/format.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Text output. Clients choose the names, headers and bodies that the broker reports, so all output
// goes through this file, and none of it can send a control sequence to a terminal.

namespace leveret::ctl {

bool is_terminal(std::FILE* stream);

struct TerminalSize {
  std::size_t columns = 80;
  std::size_t rows = 24;
};
// The defaults if `stream` is not a terminal, or if the terminal does not report its size.
TerminalSize terminal_size(std::FILE* stream);

// Replaces control characters and invalid UTF-8 with escapes such as \n and \x1b.
std::string printable(std::string_view text);
// Like printable(), but keeps line feeds and tabs.
std::string printable_lines(std::string_view text);

// A terminal gets printable_lines(text). A pipe or a file gets the text unchanged.
void write_text(std::FILE* stream, std::string_view text);

template <typename... Values>
void print_out(fmt::format_string<Values...> format, Values&&... values) {
  write_text(stdout, fmt::format(format, std::forward<Values>(values)...));
}

template <typename... Values>
void print_err(fmt::format_string<Values...> format, Values&&... values) {
  write_text(stderr, fmt::format(format, std::forward<Values>(values)...));
}

// The next functions take printable text, and measure it in terminal columns.
std::size_t display_width(std::string_view text);
// Cuts text that is too wide, and ends it with an ellipsis.
std::string truncate_text(std::string_view text, std::size_t width);
// Breaks text into lines at spaces. A word that is wider than a line gets a line of its own.
std::vector<std::string> wrap_text(std::string_view text, std::size_t width);

}  // namespace leveret::ctl
