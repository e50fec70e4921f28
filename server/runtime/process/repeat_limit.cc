#include "server/runtime/process/repeat_limit.h"

#include <algorithm>
#include <chrono>
#include <string_view>

namespace leveret::server {
namespace {

std::string without_numbers(std::string_view text) {
  // The name of each file of the store has a hexadecimal number of this length.
  constexpr std::size_t kSaltDigits = 16;
  std::string words;
  while (!text.empty()) {
    const std::size_t length =
        std::clamp<std::size_t>(text.find_first_not_of("0123456789abcdef"), 1, text.size());
    if (length != kSaltDigits) words += text.substr(0, length);
    text.remove_prefix(length);
  }
  std::erase_if(words, [](char c) { return c >= '0' && c <= '9'; });
  return words;
}

}  // namespace

void RepeatLimit::sink_it_(const spdlog::details::log_msg& message) {
  constexpr std::size_t kKindsMax = 1000;
  const Lock lock(guard_);
  if (std::chrono::abs(message.time - began_) >= std::chrono::seconds(10) ||
      seen_.size() > kKindsMax) {
    end_period();
    began_ = message.time;
  }
  if (most_ == 0 || message.level < spdlog::level::warn) return next_->log(message);
  const std::string words = without_numbers({message.payload.data(), message.payload.size()});
  Repeats& repeats = seen_[std::hash<std::string>()(words)];
  if (++repeats.count <= most_) return next_->log(message);
  ++repeats.left_out;
  repeats.last.assign(message.payload.begin(), message.payload.end());
}

void RepeatLimit::flush_() {
  const Lock lock(guard_);
  end_period();
}

void RepeatLimit::end_period() {
  for (const auto& [hash, repeats] : std::exchange(seen_, {})) {
    if (repeats.left_out == 0) continue;
    const std::string text =
        fmt::format("{} more lines like this one are left out: {}", repeats.left_out, repeats.last);
    next_->log({"broker", spdlog::level::warn, text});
  }
}

}  // namespace leveret::server
