#pragma once

#include <spdlog/common.h>
#include <string_view>

namespace leveret::server {

// Appends the text with every character that could end the line, move the cursor or turn the
// direction of writing as an escape: "\n", "\x1b", "\u2028". What is not UTF-8 becomes "\xNN".
// Clients choose names and properties, and none may pass for a line of the log.
void append_printable(std::string_view text, spdlog::memory_buf_t* out);

}  // namespace leveret::server
