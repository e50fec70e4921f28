#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "config/access.h"
#include "config/url.h"
#include "server/auth/identity.h"
#include "server/net/tls_context.h"

namespace leveret::server {

// A service that speaks the protocol of RabbitMQ's HTTP auth backend. Any thread that may block.
class AuthService {
 public:
  // Throws std::runtime_error.
  explicit AuthService(config::HttpAuthSettings settings);

  const config::HttpAuthSettings& settings() const { return settings_; }
  // The words behind "allow". Empty: it denies, or has not answered as it should, which is logged.
  std::optional<std::vector<std::string>> ask(const std::string& address,
                                              const config::Query& question) const;

 private:
  const config::HttpAuthSettings settings_;
  std::shared_ptr<const TlsContext> tls_;
};

// Thrown in place of an answer that only the service has. Whoever catches it has a worker run
// ask(), gives the result to learn(), and tries again; so checks come before an operation's first
// effect.
struct RightUnknown : std::exception {
  std::function<bool()> ask;
  std::function<void(bool)> learn;
};

// What the service has said about one user in one vhost. Used by one thread at a time.
class ServiceRights final : public config::Rights {
 public:
  ServiceRights(std::shared_ptr<const AuthService> service, const Identity& user,
                const std::string& vhost);

  // These throw RightUnknown.
  bool allows_vhost(const std::string& client_host) const;
  bool allows_resource(config::Access access, std::string_view kind,
                       std::string_view name) const override;
  bool allows_topic(config::Access access, std::string_view exchange,
                    std::string_view routing_key) const override;
  bool has_topic_permissions() const override { return !service_->settings().topic_url.empty(); }

 private:
  using Answers = std::unordered_map<std::string, bool>;

  bool answer(const std::string& address, config::Query question) const;

  const std::shared_ptr<const AuthService> service_;
  const config::Query who_;
  const std::shared_ptr<Answers> answers_ = std::make_shared<Answers>();
};

// The result of check(), for a thread that may block while the service is asked.
bool ask_until_known(const std::function<bool()>& check);

}  // namespace leveret::server
