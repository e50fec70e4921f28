#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

namespace leveret::ctl::migration {

// The output of a migration, on standard output. All text is made printable. A terminal gets a
// status that is redrawn in place, and a pipe gets plain lines.
class Console {
 public:
  // `quiet`: show() prints nothing.
  explicit Console(bool quiet);

  // Prints a line that stays.
  void say(const std::string& line);
  // `waits`: what the migration is waiting for. On a pipe each is printed when it first appears,
  // and a changed `progress` every five seconds.
  void show(const std::string& progress, std::vector<std::string> waits);
  // Removes the status from the terminal.
  void clear();

 private:
  void redraw(const std::string& progress, const std::vector<std::string>& waits);

  const bool quiet_;
  const bool is_terminal_;
  std::size_t lines_drawn_ = 0;
  std::string progress_;
  std::vector<std::string> waits_;
  std::chrono::steady_clock::time_point next_progress_at_;
};

}  // namespace leveret::ctl::migration
