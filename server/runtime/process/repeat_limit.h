#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <string>
#include <utility>

#include "protocol/base/mutex.h"

namespace leveret::server {

// Passes lines on, but of warnings and errors that differ in nothing but their numbers only so many
// in ten seconds. The first line after that time is preceded by how many were left out. Any thread.
class RepeatLimit final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit RepeatLimit(spdlog::sink_ptr next) : next_(std::move(next)) {}

  // 0: any number.
  void set_most(std::uint32_t most) { most_ = most; }

 private:
  struct Repeats {
    std::uint64_t count = 0;
    std::uint64_t left_out = 0;
    std::string last;
  };

  void sink_it_(const spdlog::details::log_msg& message) override;
  // Says what was left out so far.
  void flush_() override;
  void end_period() LV_REQUIRES(guard_);

  const spdlog::sink_ptr next_;
  std::atomic<std::uint32_t> most_{0};
  Mutex guard_;
  spdlog::log_clock::time_point began_ LV_GUARDED_BY(guard_);
  std::map<std::size_t, Repeats> seen_ LV_GUARDED_BY(guard_);  // by the hash of the words
};

}  // namespace leveret::server
