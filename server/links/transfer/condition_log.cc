#include "server/links/transfer/condition_log.h"

#include <string_view>
#include <utility>

namespace leveret::server {

void ConditionLog::note(const std::string& subject, const Transfer::Condition& condition,
                        bool is_expected) {
  const std::string& reason = condition.reason;
  const auto now = std::chrono::steady_clock::now();
  if (reason.empty()) {
    const bool runs = std::string_view(condition.state) == "running";
    if (runs ? std::exchange(logged_running_, true) : logged_running_ || !logged_reason_.empty())
      return;
  } else {
    if (reason == logged_reason_ && now - logged_at_ < std::chrono::minutes(1)) return;
    logged_reason_ = reason;
    logged_at_ = now;
    logged_running_ = false;
  }
  log_of(area_).log(reason.empty() || is_expected ? spdlog::level::info : spdlog::level::warn,
                    "{}: {}", subject, reason.empty() ? condition.state : reason);
}

}  // namespace leveret::server
