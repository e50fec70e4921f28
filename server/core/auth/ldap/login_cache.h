#pragma once

#include <optional>
#include <string>
#include <unordered_map>

#include "protocol/base/crypto.h"
#include "server/core/auth/ldap/shared_requests.h"

namespace leveret::server {

// Remembers the directory's answers to logins, by name and password. It keeps only salted digests
// of them. Any thread.
class LdapLoginCache {
 public:
  explicit LdapLoginCache(const Clock& clock) : clock_(clock) {}

  std::string key_of(const std::string& name, const std::optional<std::string>& password) const;
  // Returns nothing if the answer has expired, or if its user has ended since.
  std::optional<LdapAnswer> find(const std::string& key);
  void put(const std::string& key, const LdapAnswer& answer, MonotonicMs time_ms);

 private:
  struct Entry {
    LdapAnswer answer;
    MonotonicMs until = 0;
  };

  const Clock& clock_;
  const std::string pepper_ = random_bytes(32);
  Mutex mutex_;
  std::unordered_map<std::string, Entry> entries_ LV_GUARDED_BY(mutex_);
  MonotonicMs swept_at_ LV_GUARDED_BY(mutex_) = 0;
};

}  // namespace leveret::server
