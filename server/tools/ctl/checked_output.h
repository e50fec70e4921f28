#pragma once

#include <functional>
#include <string_view>

// Writes to standard output without a buffer, for data whose only other copy is deleted afterwards.

namespace leveret::ctl {

// Whether standard output is closed, or its reader has gone.
bool is_output_closed();

// Returns true when a file has the bytes on disk, or the reader of a pipe has read all of them.
// Returns false if the reader has gone before that, and throws Failure for other errors.
// `while_waiting` is called regularly, and may throw. REQUIRES: SIGPIPE is ignored.
bool write_checked(std::string_view bytes, const std::function<void()>& while_waiting);

}  // namespace leveret::ctl
