#include "server/runtime/process/log_sink.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <poll.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/spdlog.h>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "protocol/base/thread.h"
#include "server/runtime/process/standard_files.h"

namespace leveret::server {
namespace {

// What a pipe takes at once, without the lines of others in between.
constexpr std::size_t kPiece = 4096;
constexpr std::chrono::milliseconds kWriteRetry{1000};
// Waking the thread costs far more than a line. So after a burst of this many writes, a busy log is
// written once per interval.
constexpr int kWriteBurst = 200;
constexpr std::chrono::milliseconds kWriteInterval{10};

std::string describe_errno(int error) {
  return std::generic_category().message(error);
}

std::uint64_t lines_in(std::string_view text) {
  return static_cast<std::uint64_t>(std::count(text.begin(), text.end(), '\n'));
}

// Whole lines from the front, unless the first is longer than a piece.
std::string_view first_piece(std::string_view text) {
  if (text.size() <= kPiece) return text;
  const auto end = text.rfind('\n', kPiece - 1);
  return text.substr(0, end == std::string_view::npos ? kPiece : end + 1);
}

// -1 with errno. Folders that are missing are created.
int open_log(const std::string& file) {
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(file).parent_path(), ignored);
  struct stat now {};
  // Open for reading, too, a FIFO needs no reader to be there.
  const bool fifo = ::stat(file.c_str(), &now) == 0 && S_ISFIFO(now.st_mode);
  constexpr mode_t kMode = S_IRUSR | S_IWUSR | S_IRGRP | S_IWGRP | S_IROTH | S_IWOTH;
  return ::open(file.c_str(),
                (fifo ? O_RDWR : O_WRONLY) | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK,
                kMode);
}

}  // namespace

LogSink::LogSink()
    : formatter_(std::make_unique<spdlog::pattern_formatter>()), descriptor_(STDOUT_FILENO) {
  thread_ = start_thread("log", [this] { run(); });
}

LogSink::~LogSink() {
  {
    const Lock lock(mutex_);
    ending_ = true;
  }
  work_.ring();
  thread_.join();
  if (next_descriptor_ >= 0) ::close(next_descriptor_);
  if (descriptor_ != STDOUT_FILENO) ::close(descriptor_);
}

void LogSink::open(const std::string& file) {
  const int descriptor = open_log(file);
  if (descriptor < 0) {
    throw std::runtime_error("cannot write the log: " + file + ": " + describe_errno(errno));
  }
  {
    const Lock lock(mutex_);
    file_ = file;
    if (next_descriptor_ >= 0) ::close(next_descriptor_);
    next_descriptor_ = descriptor;
  }
  work_.ring();
}

void LogSink::reopen() {
  {
    const Lock lock(mutex_);
    reopen_ = !file_.empty();
  }
  work_.ring();
}

std::string LogSink::wait_reopened(std::chrono::milliseconds timeout) {
  const auto until = std::chrono::steady_clock::now() + timeout;
  Lock lock(mutex_);
  while (reopen_ || is_reopening_) {
    if (std::chrono::steady_clock::now() >= until)
      return "the log file " + file_ + " is not reopened yet, because its disk does not respond";
    written_.wait_until(lock.native(), until);
  }
  return reopen_failure_;
}

bool LogSink::wait_written(std::chrono::milliseconds timeout) {
  Lock lock(mutex_);
  return written_.wait_for(lock.native(), timeout,
                           [this, logged = logged_.load()] { return settled_.load() >= logged; });
}

void LogSink::log(const spdlog::details::log_msg& message) {
  {
    const Lock lock(mutex_);
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    if (waiting_.size() + line.size() > kWaitingMax) drop_oldest();
    const bool has_rung = !waiting_.empty();
    waiting_.append(line.data(), line.size());
    logged_.fetch_add(1);
    if (has_rung) return;
  }
  work_.ring();
}

void LogSink::set_pattern(const std::string& pattern) {
  set_formatter(std::make_unique<spdlog::pattern_formatter>(pattern));
}

void LogSink::set_formatter(std::unique_ptr<spdlog::formatter> formatter) {
  const Lock lock(mutex_);
  formatter_ = std::move(formatter);
}

// Half of them at once, so that a line costs no more for it.
void LogSink::drop_oldest() {
  const auto end = waiting_.find('\n', waiting_.size() / 2);
  const std::size_t size = end == std::string::npos ? waiting_.size() : end + 1;
  lost_ += lines_in(std::string_view(waiting_).substr(0, size));
  waiting_.erase(0, size);
}

void LogSink::await_work(std::chrono::steady_clock::time_point until, bool for_lines) {
  while (std::chrono::steady_clock::now() < until) {
    work_.clear();
    {
      const Lock lock(mutex_);
      if ((for_lines && !waiting_.empty()) || reopen_ || next_descriptor_ >= 0 || ending_) return;
    }
    work_.wait_until(until);
  }
}

void LogSink::run() {
  std::chrono::steady_clock::time_point write_at;
  while (true) {
    await_work(std::chrono::steady_clock::time_point::max(), /*for_lines=*/true);
    write_at = std::max(write_at + kWriteInterval,
                        std::chrono::steady_clock::now() - kWriteBurst * kWriteInterval);
    std::this_thread::sleep_until(write_at);
    Lock lock(mutex_);
    if (waiting_.empty() && ending_) return;
    const std::string text = std::exchange(waiting_, {});
    const std::uint64_t logged = logged_.load();
    const std::uint64_t lost = std::exchange(lost_, 0);
    spdlog::memory_buf_t notice;
    if (lost > 0) {
      const std::string words =
          fmt::format("{} lines of the log are missing here: they could not be written", lost);
      formatter_->format({"", spdlog::level::warn, words}, notice);
    }
    lock.unlock();
    switch_files();
    std::uint64_t lost_now = write({notice.data(), notice.size()}) > 0 ? lost : 0;
    lost_now += write(text);
    lock.lock();
    lost_ += lost_now;
    settled_.store(logged);
    written_.notify_all();
  }
}

std::uint64_t LogSink::write(std::string_view text) {
  while (!text.empty()) {
    const std::string_view piece = first_piece(text);
    const ssize_t size = ::write(descriptor_, piece.data(), piece.size());
    if (size < 0) {
      if (!wait_to_retry(errno)) return lines_in(text);
      continue;
    }
    failing_ = false;
    text.remove_prefix(static_cast<std::size_t>(size));
  }
  return 0;
}

bool LogSink::wait_to_retry(int error) {
  if (error == EINTR) return true;
  // The reader of the pipe is gone.
  if (error == EPIPE) return false;
  const bool full_pipe = error == EAGAIN || error == EWOULDBLOCK;
  if (full_pipe) {
    pollfd room{descriptor_, POLLOUT, 0};
    ::poll(&room, 1, static_cast<int>(kWriteRetry.count()));
  } else if (!std::exchange(failing_, true)) {
    print_error("cannot write the log: " + describe_errno(error));
  }
  if (!full_pipe) await_work(std::chrono::steady_clock::now() + kWriteRetry, /*for_lines=*/false);
  {
    const Lock lock(mutex_);
    if (ending_) return false;
  }
  switch_files();
  return true;
}

void LogSink::switch_files() {
  int next = -1;
  std::string again;
  {
    const Lock lock(mutex_);
    next = std::exchange(next_descriptor_, -1);
    if (std::exchange(reopen_, false)) again = file_;
    is_reopening_ = !again.empty();
  }
  if (next >= 0) {
    if (descriptor_ != STDOUT_FILENO) ::close(descriptor_);
    descriptor_ = next;
  }
  if (again.empty()) return;
  const std::string failure = open_again(again);
  if (!failure.empty()) spdlog::error("{}", failure);
  const Lock lock(mutex_);
  reopen_failure_ = failure;
  is_reopening_ = false;
  written_.notify_all();
}

std::string LogSink::open_again(const std::string& file) {
  struct stat old {};
  struct stat there {};
  const bool missing = ::stat(file.c_str(), &there) != 0;
  const int fresh = open_log(file);
  if (fresh < 0) {
    return fmt::format("the log file {} cannot be opened again, the old one stays: {}", file,
                       describe_errno(errno));
  }
  // A new file is as readable as the old one, although the umask has become stricter.
  if (missing && ::fstat(descriptor_, &old) == 0) {
    static_cast<void>(::fchmod(fresh, old.st_mode & (S_IRWXU | S_IRWXG | S_IRWXO)));
  }
  ::close(descriptor_);
  descriptor_ = fresh;
  return "";
}

}  // namespace leveret::server
