#pragma once

#include <string>
#include <string_view>

// Hints for common typing mistakes in YAML.
namespace leveret::config {

// Returns advice for the error that yaml-cpp reported in this line, or an empty text if there is
// none.
std::string yaml_error_hint(std::string_view error, std::string_view line);

// Returns "a curly quote" or "a non-breaking or invisible space" if the text contains such a
// character, and otherwise an empty text.
std::string_view find_look_alike(std::string_view text);

// Whether the text is enclosed in curly quotes, which word processors put in place of straight
// ones.
bool in_curly_quotes(std::string_view text);

}  // namespace leveret::config
