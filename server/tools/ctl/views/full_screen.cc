#include "server/tools/ctl/views/full_screen.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <poll.h>
#include <string_view>
#include <termios.h>
#include <unistd.h>

#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {
namespace {

constexpr std::array kScreenSignals{SIGINT,  SIGTERM, SIGHUP,  SIGQUIT, SIGPIPE, SIGALRM, SIGUSR1,
                                    SIGUSR2, SIGXCPU, SIGABRT, SIGSEGV, SIGBUS,  SIGTSTP, SIGWINCH};

// These are global because the signal handler needs them.
std::array<struct sigaction, kScreenSignals.size()> previous_signal_actions;
termios original_terminal_modes;
volatile std::sig_atomic_t terminal_modes_changed = 0;

// All functions down to the signal handler are async-signal-safe.
void write_control_sequence(std::string_view sequence) {
  [[maybe_unused]] const ssize_t written = ::write(STDOUT_FILENO, sequence.data(), sequence.size());
}

// A background process would be stopped if it read keys or changed the terminal's modes.
bool may_use_keyboard() {
  const pid_t foreground = ::tcgetpgrp(STDIN_FILENO);
  return foreground < 0 || foreground == ::getpgrp();
}

void enter_full_screen() {
  if (may_use_keyboard() && ::tcgetattr(STDIN_FILENO, &original_terminal_modes) == 0) {
    termios modes = original_terminal_modes;
    modes.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
    modes.c_cc[VMIN] = 1;
    modes.c_cc[VTIME] = 0;
    terminal_modes_changed = 1;
    ::tcsetattr(STDIN_FILENO, TCSANOW, &modes);
  }
  write_control_sequence("\033[?1049h\033[?25l");
}

void leave_full_screen() {
  write_control_sequence("\033[0m\033[?25h\033[?1049l");
  if (terminal_modes_changed != 0) ::tcsetattr(STDIN_FILENO, TCSANOW, &original_terminal_modes);
  terminal_modes_changed = 0;
}

void handle_screen_signal(int signal) {
  // A new window size only has to interrupt poll().
  if (signal == SIGWINCH) return;
  const int saved_errno = errno;
  leave_full_screen();
  struct sigaction default_action {};
  struct sigaction own_action {};
  default_action.sa_handler = SIG_DFL;
  ::sigaction(signal, &default_action, &own_action);
  ::raise(signal);
  // Only SIGTSTP gets here, when the process is continued.
  ::sigaction(signal, &own_action, nullptr);
  enter_full_screen();
  errno = saved_errno;
}

const char* style_sequence(LineStyle style, bool uses_colour) {
  if (style == LineStyle::kHeader) return "\033[7m";
  if (style == LineStyle::kPlain || !uses_colour) return "";
  return style == LineStyle::kAlarm ? "\033[31m" : "\033[33m";
}

}  // namespace

FullScreen::FullScreen() {
  const char* no_colour = std::getenv("NO_COLOR");
  uses_colour_ = no_colour == nullptr || *no_colour == '\0';
  reads_keys_ = ::isatty(STDIN_FILENO) != 0;
  struct sigaction action {};
  action.sa_handler = handle_screen_signal;
  // The handler raises its own signal, which must not be blocked.
  action.sa_flags = SA_NODEFER | SA_RESTART;
  for (std::size_t i = 0; i < kScreenSignals.size(); ++i) {
    ::sigaction(kScreenSignals[i], nullptr, &previous_signal_actions[i]);
    if (previous_signal_actions[i].sa_handler != SIG_IGN)
      ::sigaction(kScreenSignals[i], &action, nullptr);
  }
  std::fflush(stdout);
  enter_full_screen();
}

FullScreen::~FullScreen() {
  leave_full_screen();
  for (std::size_t i = 0; i < kScreenSignals.size(); ++i)
    ::sigaction(kScreenSignals[i], &previous_signal_actions[i], nullptr);
}

void FullScreen::draw(const std::vector<ScreenLine>& lines) const {
  // Erasing line by line flickers less than clearing the screen first.
  std::string frame = "\033[H";
  for (const ScreenLine& line : lines) {
    if (&line != lines.data()) frame += '\n';
    frame.append("\033[K").append(style_sequence(line.style, uses_colour_));
    frame.append(line.text).append("\033[0m");
  }
  if (std::fputs(frame.c_str(), stdout) < 0 || std::fflush(stdout) != 0)
    throw Failure(EX_IOERR, "Cannot write to the terminal.");
}

std::optional<char> FullScreen::read_key(std::chrono::milliseconds timeout) {
  // A shell's `fg` brings a running process to the foreground without a signal.
  if (reads_keys_ && terminal_modes_changed == 0 && may_use_keyboard()) {
    leave_full_screen();
    enter_full_screen();
  }
  pollfd input{reads_keys_ && may_use_keyboard() ? STDIN_FILENO : -1, POLLIN, 0};
  if (::poll(&input, 1, static_cast<int>(timeout.count())) <= 0) return std::nullopt;
  char key = '\0';
  if (::read(STDIN_FILENO, &key, 1) == 1) return key;
  reads_keys_ = false;
  return std::nullopt;
}

}  // namespace leveret::ctl
