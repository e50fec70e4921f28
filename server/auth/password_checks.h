#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "config/definitions.h"
#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"

namespace leveret::server {

// Checks passwords against slow hashes, and remembers each verdict for ten minutes, so that clients
// which share a password cost one computation even if they come at once. One is computed at a time,
// so guessing takes one core at most. Passwords are not kept. Any thread.
class PasswordChecks {
 public:
  explicit PasswordChecks(const Clock& clock) : clock_(clock) {}

  // Empty: it has to be computed.
  std::optional<bool> remembered(const config::UserDefinition& user, std::string_view password);
  // Blocks.
  bool verify(const config::UserDefinition& user, std::string_view password);
  std::uint64_t computed() const { return computed_; }

 private:
  using Expiries = std::unordered_map<std::string, MonotonicMs>;

  bool compute(const config::UserDefinition& user, std::string_view password)
      LV_REQUIRES(computing_);
  std::string key_of(const config::UserDefinition& user, std::string_view password)
      LV_REQUIRES(mutex_);

  const Clock& clock_;
  std::atomic<std::uint64_t> computed_{0};
  Mutex computing_;
  Mutex mutex_;
  std::string pepper_ LV_GUARDED_BY(mutex_);
  // Apart, so that wrong ones never push out right ones.
  Expiries right_ LV_GUARDED_BY(mutex_);
  Expiries wrong_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
