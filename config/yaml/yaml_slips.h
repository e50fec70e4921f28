#pragma once

#include <string>
#include <string_view>

// What people type that YAML takes for something else, and how to write it.
namespace leveret::config {

// What to do about an error of yaml-cpp that was met in this line of the file; empty if that is not
// clear.
std::string yaml_cure(std::string_view error, std::string_view line);

// "a curly quote" or "a non-breaking or invisible space", if the text has a character that looks
// like a straight quote, a space or nothing, and is none; else empty.
std::string_view find_look_alike(std::string_view text);

// Whether curly quotes enclose the text, as word processors make them of straight ones.
bool in_curly_quotes(std::string_view text);

}  // namespace leveret::config
