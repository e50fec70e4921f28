#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "config/access_settings.h"
#include "protocol/base/url.h"
#include "server/core/auth/generation.h"
#include "server/core/auth/identity.h"
#include "server/core/auth/service_rights.h"
#include "server/runtime/http/outbound_client.h"

namespace leveret::server {

// A service that speaks the protocol of RabbitMQ's HTTP auth backend. Any thread that may block.
class AuthService {
 public:
  // Throws std::runtime_error if the CA file or libcurl cannot be loaded.
  explicit AuthService(config::HttpAuthSettings settings);

  struct Answer {
    std::optional<bool> allowed = {};     // empty: no valid answer came, which is logged
    std::vector<std::string> words = {};  // the words that follow "allow"
  };

  // For a reload, before this object is shared. Takes over the generation if the settings are the
  // same, apart from the proxy.
  void continue_from(const AuthService& before);
  // Cached answers stay valid while the generation is the same.
  std::uint64_t generation() const { return generation_; }

  const config::HttpAuthSettings& settings() const { return settings_; }
  // Throws LoginBusy if too many shared workers are waiting for the service already.
  Answer request(const std::string& address, const Query& question,
                 const Requester& requester) const;

 private:
  const config::HttpAuthSettings settings_;
  std::uint64_t generation_ = new_backend_generation();
  const OutboundClient client_;
  // Each user that the service is asked about has a share of this limit.
  mutable WaitLimit waiters_{64, 48, "too many requests are waiting for the auth service", true};
};

// The service's permissions for one user in one vhost. `client_id` is that of MQTT, or empty.
std::shared_ptr<const config::Rights> service_rights(std::shared_ptr<const AuthService> service,
                                                     const Identity& user, const std::string& vhost,
                                                     const std::string& client_id);

}  // namespace leveret::server
