#include "server/runtime/process/logging.h"

#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <exception>
#include <memory>
#include <pthread.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/spdlog.h>
#include <string>

#include "server/runtime/json/writer.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/log_sink.h"
#include "server/runtime/process/printable_text.h"
#include "server/runtime/process/repeat_limit.h"

namespace leveret::server {
namespace {

// A broker ends this long after it could have, at most, because nobody reads its log.
constexpr std::chrono::milliseconds kLastLines{1000};

struct Logs {
  std::shared_ptr<LogSink> sink = std::make_shared<LogSink>();
  std::shared_ptr<spdlog::sinks::dist_sink_mt> outputs =
      std::make_shared<spdlog::sinks::dist_sink_mt>(std::vector<spdlog::sink_ptr>{sink});
  std::shared_ptr<RecentLines> recent = std::make_shared<RecentLines>(outputs);
  std::shared_ptr<RepeatLimit> limit = std::make_shared<RepeatLimit>(recent);
  std::array<std::unique_ptr<spdlog::logger>, config::kLogAreas.size()> areas;
  // The thread of signals reads this one while the log is set up.
  std::atomic<LogSink*> own_audit_sink{nullptr};
  std::atomic<LogSink*> console_sink{nullptr};  // beside a file
};

// Never destroyed: a sink's thread may be stuck, and others log until the process ends.
Logs* logs = nullptr;

spdlog::level::level_enum level_of(config::LogLevel level) {
  switch (level) {
    case config::LogLevel::kTrace:
      return spdlog::level::trace;
    case config::LogLevel::kDebug:
      return spdlog::level::debug;
    case config::LogLevel::kInfo:
      return spdlog::level::info;
    case config::LogLevel::kWarning:
      return spdlog::level::warn;
    case config::LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::info;
}

// What is logged, as %* of the pattern.
class PrintableMessage final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm& /*time*/,
              spdlog::memory_buf_t& out) override {
    append_printable({message.payload.data(), message.payload.size()}, &out);
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<PrintableMessage>();
  }
};

// The same as a string of JSON.
class JsonMessage final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm& /*time*/,
              spdlog::memory_buf_t& out) override {
    out.append(to_json(std::string_view(message.payload.data(), message.payload.size())));
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<JsonMessage>();
  }
};

std::unique_ptr<spdlog::formatter> line_format(bool json) {
  auto format = std::make_unique<spdlog::pattern_formatter>();
  format->add_flag<PrintableMessage>('*').add_flag<JsonMessage>('j').set_pattern(
      json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","area":"%n","msg":%j})"
           : "%Y-%m-%d %H:%M:%S.%e [%l] %*");
  return format;
}

[[noreturn]] void log_and_abort() {
  std::string reason = "std::terminate was called";
  try {
    if (const auto escaped = std::current_exception()) std::rethrow_exception(escaped);
  } catch (const std::exception& error) {
    reason = error.what();
  } catch (...) {
    reason = "an exception of an unknown type";
  }
  std::array<char, 16> thread{};
  ::pthread_getname_np(::pthread_self(), thread.data(), thread.size());
  spdlog::critical("internal error in the thread '{}', aborting: {}", thread.data(), reason);
  flush_log();
  std::abort();
}

// Why the process aborts may be in the last lines. Then the signal does what it always does.
void write_last_lines(int /*signal*/) {
  constexpr timespec kPause{0, 1'000'000};
  for (auto waited = kLastLines; waited.count() > 0 && !logs->sink->all_written(); --waited) {
    ::nanosleep(&kPause, nullptr);
  }
}

}  // namespace

void start_logging() {
  logs = new Logs;
  logs->sink->set_formatter(line_format(/*json=*/false));
  spdlog::set_default_logger(std::make_shared<spdlog::logger>("broker", logs->limit));
  for (std::size_t i = 0; i < logs->areas.size(); ++i) {
    logs->areas[i] =
        std::make_unique<spdlog::logger>(std::string(config::kLogAreas[i]), logs->limit);
  }
  struct sigaction action {};
  action.sa_handler = write_last_lines;
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  ::sigaction(SIGABRT, &action, nullptr);
  std::set_terminate(log_and_abort);
}

void set_up_logging(const config::LogSettings& settings) {
  if (!settings.file.empty()) logs->sink->open(settings.file);
  logs->sink->set_formatter(line_format(settings.json));
  if (!settings.file.empty() && settings.console != config::LogSettings::Console::kOff) {
    const auto console = std::make_shared<LogSink>();
    console->set_formatter(line_format(settings.console == config::LogSettings::Console::kJson));
    logs->outputs->add_sink(console);
    logs->console_sink = console.get();
  }
  if (!settings.audit_file.empty()) {
    const auto audit = std::make_shared<LogSink>();
    audit->open(settings.audit_file);
    audit->set_formatter(line_format(settings.json));
    log_of(LogArea::kAudit).sinks() = {audit};
    logs->own_audit_sink = audit.get();
  }
  set_log_levels(settings);
}

void set_log_levels(const config::LogSettings& settings) {
  spdlog::set_level(level_of(settings.level));
  if (logs == nullptr) return;
  logs->limit->set_most(settings.repeats);
  for (const auto& area : logs->areas) area->set_level(level_of(settings.level));
  // Whoever quiets the log does not mean to lose who has changed what.
  log_of(LogArea::kAudit).set_level(spdlog::level::info);
  for (const auto& [area, level] : settings.areas) log_of(area).set_level(level_of(level));
}

spdlog::logger& log_of(LogArea area) {
  return logs == nullptr ? *spdlog::default_logger_raw()
                         : *logs->areas[static_cast<std::size_t>(area)];
}

void reopen_log() {
  logs->sink->reopen();
  if (LogSink* audit = logs->own_audit_sink) audit->reopen();
}

std::string reopen_log_and_wait() {
  constexpr std::chrono::seconds kTimeout{10};
  if (logs == nullptr) return "";
  reopen_log();
  std::string failure = logs->sink->wait_reopened(kTimeout);
  LogSink* audit = logs->own_audit_sink;
  return failure.empty() && audit != nullptr ? audit->wait_reopened(kTimeout) : failure;
}

void flush_log() {
  if (logs == nullptr) return;
  logs->limit->flush();
  logs->sink->wait_written(kLastLines);
  if (LogSink* console = logs->console_sink) console->wait_written(kLastLines);
  if (LogSink* audit = logs->own_audit_sink) audit->wait_written(kLastLines);
}

std::deque<LogLine> recent_log() {
  return logs == nullptr ? std::deque<LogLine>() : logs->recent->lines();
}

}  // namespace leveret::server
