#include "server/core/auth/ldap/login_cache.h"

#include <cstddef>

namespace leveret::server {

std::string LdapLoginCache::key_of(const std::string& name,
                                   const std::optional<std::string>& password) const {
  return sha256(pepper_ + std::to_string(name.size()) + (password ? "+" : "-") + name +
                password.value_or(""));
}

std::optional<LdapAnswer> LdapLoginCache::find(const std::string& key) {
  const Lock lock(mutex_);
  const auto at = entries_.find(key);
  if (at == entries_.end()) return std::nullopt;
  const LdapAnswer& answer = at->second.answer;
  if (clock_.now_ms() < at->second.until && (!answer.user || answer.user->end_reason().empty()))
    return answer;
  entries_.erase(at);
  return std::nullopt;
}

void LdapLoginCache::put(const std::string& key, const LdapAnswer& answer, MonotonicMs time_ms) {
  // Refusals have the lower limit, so that guesses never take the place of valid logins.
  const std::size_t entries_max = answer.user ? 200'000 : 100'000;
  constexpr MonotonicMs kSweepIntervalMs = 5000;
  const MonotonicMs now = clock_.now_ms();
  const Lock lock(mutex_);
  if (now - swept_at_ >= kSweepIntervalMs) {
    std::erase_if(entries_, [now](const auto& entry) { return entry.second.until <= now; });
    swept_at_ = now;
  }
  entries_.erase(key);
  if (time_ms > 0 && entries_.size() < entries_max) entries_[key] = {answer, now + time_ms};
}

}  // namespace leveret::server
