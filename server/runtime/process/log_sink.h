#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <spdlog/sinks/sink.h>
#include <string>
#include <string_view>
#include <thread>

#include "protocol/base/doorbell.h"
#include "protocol/base/mutex.h"

namespace leveret::server {

// Where the lines of the log go: standard output, or a file. A thread of its own writes them, so
// that nobody who logs waits for a reader that is slow or has stopped, or for a disk. While the
// thread cannot write, lines wait in memory; beyond kWaitingMax the oldest go, and the log says how
// many are missing.
//
// Any thread may call anything.
class LogSink final : public spdlog::sinks::sink {
 public:
  static constexpr std::size_t kWaitingMax = 4u << 20;

  // To standard output.
  LogSink();
  // Returns when what waits is written or given up, and no sooner than a write under way: a log
  // that may be stuck is better left to the end of the process.
  ~LogSink() override;
  LogSink(const LogSink&) = delete;
  LogSink& operator=(const LogSink&) = delete;

  // From now on to the end of this file, which is created if it is missing. Throws
  // std::runtime_error.
  void open(const std::string& file);
  // The file may have been renamed: lines from now on go to the one that has its name now. Where
  // that cannot be opened, an error in the log says so, and the old file stays.
  void reopen();
  // Waits for the last reopen(). Returns why it has failed, or an empty string.
  std::string wait_reopened(std::chrono::milliseconds timeout);

  // False: something that was logged before is not written after all that time.
  bool wait_written(std::chrono::milliseconds timeout);
  // As wait_written(), without waiting. For signal handlers, too.
  bool all_written() const { return settled_.load() >= logged_.load(); }

  void log(const spdlog::details::log_msg& message) override;
  void flush() override {}
  void set_pattern(const std::string& pattern) override;
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override;

 private:
  void drop_oldest() LV_REQUIRES(mutex_);

  // The thread's.
  void run();
  // Sleeps until that time, or until the file is to change or the sink ends. `for_lines`: or until
  // there is a line to write.
  void await_work(std::chrono::steady_clock::time_point until, bool for_lines);
  // How many lines were given up.
  std::uint64_t write(std::string_view text);
  // False: it is no use to try again.
  bool wait_to_retry(int error);
  void switch_files();
  // Returns why it has failed, or an empty string.
  std::string open_again(const std::string& file);

  Mutex mutex_;
  Doorbell work_;                    // for the thread
  std::condition_variable written_;  // for those who wait for it
  std::unique_ptr<spdlog::formatter> formatter_ LV_GUARDED_BY(mutex_);
  std::string waiting_ LV_GUARDED_BY(mutex_);     // whole lines
  std::uint64_t lost_ LV_GUARDED_BY(mutex_) = 0;  // lines that are missing in front of them
  std::string file_ LV_GUARDED_BY(mutex_);        // empty: standard output
  int next_descriptor_ LV_GUARDED_BY(mutex_) =
      -1;  // of a file that was opened, until the thread takes it
  bool reopen_ LV_GUARDED_BY(mutex_) = false;
  bool is_reopening_ LV_GUARDED_BY(mutex_) = false;
  std::string reopen_failure_ LV_GUARDED_BY(mutex_);
  bool ending_ LV_GUARDED_BY(mutex_) = false;
  std::atomic<std::uint64_t> logged_{0};   // lines
  std::atomic<std::uint64_t> settled_{0};  // of these, written or given up

  // The thread's.
  int descriptor_;
  bool failing_ = false;  // and standard error was told
  std::thread thread_;
};

}  // namespace leveret::server
