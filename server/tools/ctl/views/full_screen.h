#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace leveret::ctl {

enum class LineStyle { kPlain, kHeader, kWarning, kAlarm };

struct ScreenLine {
  std::string text;  // printable
  LineStyle style = LineStyle::kPlain;
};

// Takes over the terminal on standard output: it switches to the alternate screen, hides the
// cursor, and reads keys without echo. The destructor restores the terminal. So does every signal
// that ends or suspends the process and can be caught. A process has one at a time.
class FullScreen {
 public:
  FullScreen();
  ~FullScreen();
  FullScreen(const FullScreen&) = delete;
  FullScreen& operator=(const FullScreen&) = delete;

  // Takes one line for each row of the screen. Throws Failure if the terminal is gone.
  void draw(const std::vector<ScreenLine>& lines) const;
  // Empty if no key was pressed. It also returns early when the window changes its size.
  std::optional<char> read_key(std::chrono::milliseconds timeout);

 private:
  bool reads_keys_ = false;
  bool uses_colour_ = false;
};

}  // namespace leveret::ctl
