#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "server/tools/ctl/invocation.h"

// Questions and progress reports for a person at a terminal. Scripts get neither.

namespace leveret::ctl {

// The exit code when the user does not confirm a question.
inline constexpr int kExitCancelled = 1;

// "1 message", "2 messages".
std::string count_of(std::int64_t count, std::string_view noun);

// Whether the command has to call confirm() before it destroys messages.
bool needs_confirmation(const Invocation& call);
// Prints the question and reads the answer. Throws Failure unless the answer is "y" or "yes".
void confirm(std::string_view question);

// While it exists, shows on standard error what the command is doing and for how long. The line
// appears after half a second, and the destructor erases it. Print nothing else in the meantime.
class ProgressLine {
 public:
  // `detail` runs on another thread about twice a second. If it throws, its text is left out.
  ProgressLine(const Invocation& call, std::string activity,
               std::function<std::string()> detail = {});
  ~ProgressLine();
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

 private:
  void draw_until_done() const;
  std::string current_text() const;

  const std::string activity_;
  const std::function<std::string()> detail_;
  std::atomic<bool> done_{false};
  std::thread thread_;
};

// Reads a line from the terminal without showing it. Empty: standard input is not a terminal, or
// has ended. A signal ends the process only after the terminal is restored. REQUIRES: no other
// thread.
std::optional<std::string> read_password(std::string_view prompt);

// From now on, SIGINT, SIGTERM and SIGHUP only make is_interrupted() true, so that the command can
// clean up. The same signal a second time ends the process at once.
void catch_interruptions();
bool is_interrupted();

}  // namespace leveret::ctl
