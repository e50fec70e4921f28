#pragma once

#include <cstdint>
#include <deque>
#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <string>
#include <utility>

#include "protocol/base/mutex.h"

namespace leveret::server {

struct LogLine {
  std::int64_t time_ms = 0;  // since 1970
  std::string level, area, text;
};

// Passes lines on, and keeps the beginnings of the last ones for the management page. Any thread.
class RecentLines final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit RecentLines(spdlog::sink_ptr next) : next_(std::move(next)) {}

  // Newest first.
  std::deque<LogLine> lines();

 private:
  void sink_it_(const spdlog::details::log_msg& message) override;
  void flush_() override {}

  const spdlog::sink_ptr next_;
  Mutex guard_;
  std::deque<LogLine> lines_ LV_GUARDED_BY(guard_);
};

}  // namespace leveret::server
