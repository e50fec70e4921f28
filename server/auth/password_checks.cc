#include "server/auth/password_checks.h"

#include "config/password.h"

namespace leveret::server {

std::string PasswordChecks::key_of(const config::UserDefinition& user, std::string_view password) {
  if (pepper_.empty()) pepper_ = config::random_bytes(32);
  return config::sha256(pepper_ + config::sha256(password) + config::sha256(user.name) +
                        user.password_hash);
}

std::optional<bool> PasswordChecks::remembered(const config::UserDefinition& user,
                                               std::string_view password) {
  const Lock lock(mutex_);
  const std::string key = key_of(user, password);
  for (const bool verdict : {true, false}) {
    const Expiries& known = verdict ? right_ : wrong_;
    if (const auto at = known.find(key); at != known.end() && at->second > clock_.now_ms())
      return verdict;
  }
  return std::nullopt;
}

bool PasswordChecks::verify(const config::UserDefinition& user, std::string_view password) {
  if (const auto verdict = remembered(user, password)) return *verdict;
  const Lock alone(computing_);
  const auto verdict = remembered(user, password);
  return verdict ? *verdict : compute(user, password);
}

bool PasswordChecks::compute(const config::UserDefinition& user, std::string_view password) {
  constexpr MonotonicMs kRememberMs = 600'000;
  const bool verdict = config::verify_password(user, password);
  ++computed_;
  const Lock lock(mutex_);
  Expiries& known = verdict ? right_ : wrong_;
  // No more can be here than one core computes in that time.
  std::erase_if(known, [now = clock_.now_ms()](const auto& entry) { return entry.second <= now; });
  known[key_of(user, password)] = clock_.now_ms() + kRememberMs;
  return verdict;
}

}  // namespace leveret::server
