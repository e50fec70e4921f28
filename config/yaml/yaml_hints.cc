#include "config/yaml/yaml_hints.h"

#include <algorithm>
#include <array>

namespace leveret::config {

namespace {

// U+201C..E and U+2018..A.
constexpr std::array<std::string_view, 6> kQuotes = {
    "\xE2\x80\x9C", "\xE2\x80\x9D", "\xE2\x80\x9E", "\xE2\x80\x98", "\xE2\x80\x99", "\xE2\x80\x9A"};
// Non-breaking, figure, thin, narrow and ideographic space; zero width space, byte order mark.
constexpr std::array<std::string_view, 7> kInvisible = {
    "\xC2\xA0",     "\xE2\x80\x87", "\xE2\x80\x89", "\xE2\x80\xAF",
    "\xE3\x80\x80", "\xE2\x80\x8B", "\xEF\xBB\xBF"};

template <std::size_t N>
bool has_any(std::string_view text, const std::array<std::string_view, N>& characters) {
  return std::any_of(characters.begin(), characters.end(),
                     [&](std::string_view character) { return text.find(character) != text.npos; });
}

struct ErrorHint {
  std::string_view error;  // the beginning of yaml-cpp's text
  std::string_view hint;
};

constexpr auto kErrorHints = std::to_array<ErrorHint>({
    {"unknown escape character",
     "in double quotes a backslash begins an escape: use single quotes"},
    {"the referenced anchor is not defined", "put text that begins with * in quotes"},
    {"alias not found after *", "put text that begins with * in quotes"},
    {"illegal character found while scanning alias", "put text that begins with * in quotes"},
    {"anchor not found after &", "put text that begins with & in quotes"},
    {"illegal character found while scanning anchor", "put text that begins with & in quotes"},
    {"unknown token", "put text that begins with @, % or ` in quotes"},
    {"unexpected character in block scalar", "put text that begins with | or > in quotes"},
    {"illegal map value", "put text with ': ' in it, or ':' at its end, in quotes"},
    {"illegal block entry", "a list begins on a line of its own; put other text in quotes"},
    {"illegal EOF in scalar", "a quote is not closed"},
    {"end of sequence flow not found", "close the list with ], or put text with [ in quotes"},
    {"end of map", "put text that begins with [, { or a quote, and continues after it, in quotes"},
});

}  // namespace

std::string yaml_error_hint(std::string_view error, std::string_view line) {
  const std::string_view indentation = line.substr(0, line.find_first_not_of(" \t"));
  // Tabs are allowed inside [] and {}, so only errors about the block layout can be due to them.
  const bool is_layout_error = error.starts_with("illegal tab") ||
                               error.starts_with("illegal map") ||
                               error.starts_with("illegal block");
  if (is_layout_error && indentation.find('\t') != line.npos) {
    return "indent with spaces in place of tabs";
  }
  if (has_any(line, kQuotes)) return "write straight quotes in place of curly ones";
  if (has_any(line, kInvisible)) return "write plain spaces in place of non-breaking ones";
  if (error.starts_with("end of") && line.find("${") != line.npos) {
    return "put a variable that is inside {} or [] in quotes: '${NAME}'";
  }
  for (const ErrorHint& known : kErrorHints) {
    if (error.starts_with(known.error)) return std::string(known.hint);
  }
  return {};
}

std::string_view find_look_alike(std::string_view text) {
  const auto is_ascii = [](char c) { return (static_cast<unsigned char>(c) & 0x80) == 0; };
  if (std::all_of(text.begin(), text.end(), is_ascii)) return {};
  if (has_any(text, kQuotes)) return "a curly quote";
  return has_any(text, kInvisible) ? "a non-breaking or invisible space" : std::string_view();
}

bool in_curly_quotes(std::string_view text) {
  const auto begins = [&](std::string_view quote) { return text.starts_with(quote); };
  const auto ends = [&](std::string_view quote) { return text.ends_with(quote); };
  return text.size() > kQuotes[0].size() && std::any_of(kQuotes.begin(), kQuotes.end(), begins) &&
         std::any_of(kQuotes.begin(), kQuotes.end(), ends);
}

}  // namespace leveret::config
