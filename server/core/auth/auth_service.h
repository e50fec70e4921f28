#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "config/access_settings.h"
#include "config/model/access.h"
#include "protocol/base/url.h"
#include "server/core/auth/generation.h"
#include "server/core/auth/identity.h"
#include "server/core/auth/waiting.h"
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

// Thrown by a permission check whose answer is not cached. The caller runs ask() on a worker,
// passes the result to learn(), and repeats the operation. An operation must therefore make all its
// checks before it changes anything. A missing answer is never passed to learn().
struct PermissionUnknown : std::exception {
  std::function<std::optional<bool>(const Requester&)> ask;  // see AuthService::request()
  std::function<void(bool)> learn;
  std::optional<std::string> publishes_to;  // the exchange, if a message waits for the answer
};

inline constexpr const char* kAuthUnavailableText =
    "the permissions cannot be checked, because the auth service does not answer; try again later";

// A permission is neither granted nor denied, because the service has given no answer.
struct AuthUnavailable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Caches the service's answers about one user in one vhost. Used by one thread at a time.
class ServiceRights final : public config::Rights {
 public:
  ServiceRights(std::shared_ptr<const AuthService> service, const Identity& user,
                const std::string& vhost, const std::string& client_id = "");

  // From now on nothing is allowed unless the service also allows the vhost to this host.
  void require_vhost_access(const std::string& client_host) const { client_host_ = client_host; }

  // These throw PermissionUnknown.
  bool allows_vhost(const std::string& client_host) const;
  bool allows_resource(config::Access access, std::string_view kind,
                       std::string_view name) const override;
  bool allows_topic(config::Access access, std::string_view exchange,
                    std::string_view routing_key) const override;
  bool has_topic_permissions() const override { return !service_->settings().topic_url.empty(); }

 private:
  using Answers = std::unordered_map<std::string, bool>;

  bool has_vhost_access() const { return !client_host_ || allows_vhost(*client_host_); }
  bool answer(const std::string& address, Query question) const;

  const std::shared_ptr<const AuthService> service_;
  Query who_;
  mutable std::optional<std::string> client_host_;
  const std::shared_ptr<Answers> answers_ = std::make_shared<Answers>();
};

// Runs check() and asks the auth service whenever it throws PermissionUnknown, so the calling
// thread may block. Throws AuthUnavailable if a request gets no answer, or exceeds the limit of
// waiting requests.
bool ask_until_known(const std::function<bool()>& check, const Requester& requester = {});

}  // namespace leveret::server
