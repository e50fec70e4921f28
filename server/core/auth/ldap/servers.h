#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "server/core/auth/ldap/connection.h"

namespace leveret::server {

// The servers of one directory, and the idle connections to them. Any thread.
class LdapServers {
 public:
  // Reads the TLS files and loads OpenLDAP's library, but does not connect. Throws
  // std::runtime_error. `settings` must outlive this object.
  LdapServers(const config::LdapSettings& settings, const Clock& clock);

  // Calls work() with a connection. If that throws LdapUnavailable, it is called again for each
  // other server. The server that has answered last comes first. Blocks until `stopping` is true at
  // most. Throws LdapUnavailable if no server is left.
  void run(const std::atomic<bool>& stopping, const std::function<void(LdapConnection&)>& work);
  // Why the last call of run() has failed. Empty if it has not, or if that was ten minutes ago.
  std::string problem();

 private:
  struct Idle {
    std::unique_ptr<LdapConnection> connection;
    MonotonicMs since = 0;
  };

  // Returns null if there is none. *server gets the server to try first.
  std::unique_ptr<LdapConnection> take_idle(std::size_t* server);
  void note_success(std::size_t server, std::unique_ptr<LdapConnection> connection);
  void note_failure(const std::string& reason);

  const config::LdapSettings& settings_;
  const Clock& clock_;
  std::shared_ptr<const TlsContext> tls_;  // null: no server uses TLS
  Mutex mutex_;
  std::size_t current_ LV_GUARDED_BY(mutex_) = 0;
  std::vector<Idle> idle_ LV_GUARDED_BY(mutex_);  // to the current server, the oldest first
  std::string problem_ LV_GUARDED_BY(mutex_);
  MonotonicMs failed_at_ LV_GUARDED_BY(mutex_) = 0;
};

}  // namespace leveret::server
