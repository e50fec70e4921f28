#include "server/process/logging.h"

#include <chrono>
#include <csignal>
#include <ctime>
#include <memory>
#include <spdlog/pattern_formatter.h>
#include <spdlog/spdlog.h>

#include "server/process/log_sink.h"
#include "server/process/printable_text.h"

namespace leveret::server {
namespace {

// A broker ends this long after it could have, at most, because nobody reads its log.
constexpr std::chrono::milliseconds kLastLines{1000};

// Never destroyed: its thread may be stuck, and others log until the process ends.
std::shared_ptr<LogSink>* sink = nullptr;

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

// Why the process aborts may be in the last lines. Then the signal does what it always does.
void write_last_lines(int /*signal*/) {
  constexpr timespec kPause{0, 1'000'000};
  for (auto waited = kLastLines; waited.count() > 0 && !(*sink)->all_written(); --waited) {
    ::nanosleep(&kPause, nullptr);
  }
}

}  // namespace

void start_logging() {
  sink = new std::shared_ptr<LogSink>(std::make_shared<LogSink>());
  auto logger = std::make_shared<spdlog::logger>("leveret", *sink);
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<PrintableMessage>('*').set_pattern("%Y-%m-%d %H:%M:%S.%e [%l] %*");
  logger->set_formatter(std::move(formatter));
  spdlog::set_default_logger(std::move(logger));
  struct sigaction action {};
  action.sa_handler = write_last_lines;
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  ::sigaction(SIGABRT, &action, nullptr);
}

void set_up_logging(const config::LogSettings& settings) {
  if (!settings.file.empty()) (*sink)->open(settings.file);
  set_log_level(settings.level);
}

void set_log_level(config::LogLevel level) {
  spdlog::set_level(level_of(level));
}

void reopen_log() {
  (*sink)->reopen();
}

void flush_log() {
  if (sink != nullptr) (*sink)->wait_written(kLastLines);
}

}  // namespace leveret::server
