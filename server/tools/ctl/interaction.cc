#include "server/tools/ctl/interaction.h"

#include <array>
#include <chrono>
#include <csignal>
#include <iostream>
#include <poll.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>
#include <utility>

#include "protocol/base/spelling.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

volatile std::sig_atomic_t has_caught_interruption = 0;

}  // namespace

std::string count_of(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

bool needs_confirmation(const Invocation& call) {
  return call.is_interactive() && is_terminal(stdin) && !call.has("yes") && !call.has("dry-run");
}

void confirm(std::string_view question) {
  print_out("{} [y/N] ", printable(question));
  std::fflush(stdout);
  std::string answer;
  if (!std::getline(std::cin, answer)) print_out("\n");
  if (!same_spelling(answer, "y") && !same_spelling(answer, "yes"))
    throw Failure(kExitCancelled, "Cancelled. Nothing was changed.");
}

std::optional<std::string> read_password(std::string_view prompt) {
  termios original{};
  if (::tcgetattr(STDIN_FILENO, &original) != 0) return std::nullopt;
  sigset_t ending;
  sigset_t before;
  ::sigemptyset(&ending);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT}) ::sigaddset(&ending, number);
  ::sigprocmask(SIG_BLOCK, &ending, &before);
  termios hidden = original;
  hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
  print_err("{}", printable(prompt));
  // The signal is not read from its descriptor, so it stays pending until it is unblocked.
  std::array<pollfd, 2> events{
      {{STDIN_FILENO, POLLIN, 0}, {::signalfd(-1, &ending, SFD_CLOEXEC), POLLIN, 0}}};
  std::string line;
  const bool is_typed = ::poll(events.data(), events.size(), -1) > 0 && events[1].revents == 0 &&
                        std::getline(std::cin, line);
  ::close(events[1].fd);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &original);
  print_err("\n");
  ::sigprocmask(SIG_SETMASK, &before, nullptr);
  return is_typed ? std::optional(line) : std::nullopt;
}

ProgressLine::ProgressLine(const Invocation& call, std::string activity,
                           std::function<std::string()> detail)
    : activity_(std::move(activity)), detail_(std::move(detail)) {
  if (call.is_interactive() && call.is_verbose() && is_terminal(stderr))
    thread_ = std::thread([this] { draw_until_done(); });
}

ProgressLine::~ProgressLine() {
  done_ = true;
  if (thread_.joinable()) thread_.join();
}

std::string ProgressLine::current_text() const {
  try {
    return detail_ ? activity_ + ": " + detail_() : activity_;
  } catch (const std::exception&) {
    return activity_;
  }
}

void ProgressLine::draw_until_done() const {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kRedrawInterval(500);
  constexpr const char* kEraseLine = "\r\033[K";
  const Clock::time_point start = Clock::now();
  Clock::time_point last_drawn = start;
  while (!done_) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    if (Clock::now() - last_drawn < kRedrawInterval) continue;
    const auto elapsed = std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - start);
    const std::string text = fmt::format("{} ({} s)", printable(current_text()), elapsed.count());
    // A line that wraps could not be erased.
    const std::string line = kEraseLine + truncate_text(text, terminal_size(stderr).columns - 1);
    std::fputs(line.c_str(), stderr);
    last_drawn = Clock::now();
  }
  if (last_drawn != start) std::fputs(kEraseLine, stderr);
}

void catch_interruptions() {
  // Ctrl-C also ends a program that reads our output, such as tee.
  std::signal(SIGPIPE, SIG_IGN);
  struct sigaction action {};
  action.sa_handler = [](int) { has_caught_interruption = 1; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction before {};
    // nohup has asked for SIGHUP to be ignored.
    if (::sigaction(number, nullptr, &before) == 0 &&
        (number != SIGHUP || before.sa_handler != SIG_IGN))
      ::sigaction(number, &action, nullptr);
  }
}

bool is_interrupted() {
  return has_caught_interruption != 0;
}

}  // namespace leveret::ctl
