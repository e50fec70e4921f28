#include "server/tools/ctl/migrate/console.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fmt/format.h>
#include <string_view>
#include <sys/ioctl.h>
#include <unistd.h>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl::migration {
namespace {

bool output_can_be_redrawn() {
  const char* term = std::getenv("TERM");
  return ::isatty(STDOUT_FILENO) != 0 && term != nullptr && std::string_view(term) != "dumb";
}

// Errors are ignored: the shovels must still be stopped when the terminal or the pipe is gone.
void write_to_console(const std::string& text) {
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

}  // namespace

Console::Console(bool quiet) : quiet_(quiet), is_terminal_(output_can_be_redrawn()) {}

void Console::say(const std::string& line) {
  clear();
  write_to_console(printable(line) + "\n");
}

void Console::clear() {
  if (lines_drawn_ == 0) return;
  write_to_console(fmt::format("\r\x1b[{}A\x1b[J", std::exchange(lines_drawn_, 0)));
}

void Console::show(const std::string& progress, std::vector<std::string> waits) {
  constexpr std::size_t kWaitsShown = 6;
  if (quiet_) return;
  if (waits.size() > kWaitsShown + 1) {
    const std::size_t more = waits.size() - kWaitsShown;
    waits.resize(kWaitsShown);
    waits.push_back(fmt::format("There are {} more reasons.", more));
  }
  const auto now = std::chrono::steady_clock::now();
  if (is_terminal_) {
    if (lines_drawn_ == 0 || progress != progress_ || waits != waits_) redraw(progress, waits);
    progress_ = progress;
  } else {
    if (progress != progress_ && now >= next_progress_at_) {
      say(progress);
      progress_ = progress;
      next_progress_at_ = now + std::chrono::seconds(5);
    }
    for (const std::string& wait : waits) {
      if (!has_word(waits_, wait)) say("Waiting: " + wait);
    }
  }
  waits_ = std::move(waits);
}

// Lines are broken here and not by the terminal, so that clear() knows how many there are.
void Console::redraw(const std::string& progress, const std::vector<std::string>& waits) {
  winsize window{};
  const bool known = ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col >= 20;
  const std::size_t width = known ? window.ws_col - 1U : 79;
  std::string text;
  const auto add = [&](const std::string& sentence) {
    const std::string safe = printable(sentence);
    std::string_view rest = safe;
    while (rest.size() > width) {
      const std::size_t space = rest.rfind(' ', width);
      const std::size_t end = space == rest.npos ? width : space;
      text.append(rest.substr(0, end)).append("\n");
      rest.remove_prefix(space == rest.npos ? end : end + 1);
    }
    text.append(rest).append("\n");
  };
  add(progress);
  for (const std::string& wait : waits) add("Waiting: " + wait);
  clear();
  write_to_console(text);
  lines_drawn_ = static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
}

}  // namespace leveret::ctl::migration
