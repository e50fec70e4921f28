#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "config/model/access.h"
#include "server/core/auth/waiting.h"

// Permissions that another server decides: the HTTP auth service, or an LDAP directory.

namespace leveret::server {

struct AccessQuestion {
  enum class Kind : std::uint8_t { kVhost, kResource, kTopic };

  Kind kind = Kind::kVhost;
  config::Access access = config::Access::kRead;
  std::string resource = {};  // "queue", "exchange" or "topic"
  std::string name = {};      // of the queue or exchange; for kVhost, the client's host
  std::string routing_key = {};

  const char* permission() const;
  auto operator<=>(const AccessQuestion&) const = default;
};

// Answers the questions about one user in one vhost.
class AccessSource {
 public:
  virtual ~AccessSource() = default;

  // The answer, if it needs no request. Used by one thread at a time.
  virtual std::optional<bool> recall(const AccessQuestion& /*question*/) const {
    return std::nullopt;
  }
  // Returns nothing if no valid answer came. Any thread that may block. Throws LoginBusy.
  virtual std::optional<bool> ask(const AccessQuestion& question,
                                  const Requester& requester) const = 0;
  // False: every topic is allowed.
  virtual bool decides_topics() const = 0;
};

// Thrown by a permission check whose answer is not cached. The caller runs ask() on a worker,
// passes the result to learn(), and repeats the operation. An operation must therefore make all its
// checks before it changes anything. A missing answer is never passed to learn().
struct PermissionUnknown : std::exception {
  std::function<std::optional<bool>(const Requester&)> ask;  // see AccessSource::ask()
  std::function<void(bool)> learn;
  std::optional<std::string> publishes_to;  // the exchange, if a message waits for the answer
};

inline constexpr const char* kAuthUnavailableText =
    "the permissions cannot be checked, because the auth service does not answer; try again later";

// A permission is neither granted nor denied, because the server has given no answer.
struct AuthUnavailable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Caches the answers of a source. Used by one thread at a time.
class ServiceRights final : public config::Rights {
 public:
  explicit ServiceRights(std::shared_ptr<const AccessSource> source) : source_(std::move(source)) {}

  // From now on nothing is allowed unless the source also allows the vhost to this host.
  void require_vhost_access(const std::string& client_host) const { client_host_ = client_host; }

  // These throw PermissionUnknown.
  bool allows_vhost(const std::string& client_host) const;
  bool allows_resource(config::Access access, std::string_view kind,
                       std::string_view name) const override;
  bool allows_topic(config::Access access, std::string_view exchange,
                    std::string_view routing_key) const override;
  bool has_topic_permissions() const override { return source_->decides_topics(); }

 private:
  struct Answers {
    // Without a bound, a client that has a routing key for each message would fill the memory.
    static constexpr std::size_t kRecalledMax = 256;

    std::map<AccessQuestion, bool> asked, recalled;
  };

  bool has_vhost_access() const { return !client_host_ || allows_vhost(*client_host_); }
  bool answer(const AccessQuestion& question) const;

  const std::shared_ptr<const AccessSource> source_;
  mutable std::optional<std::string> client_host_;
  const std::shared_ptr<Answers> answers_ = std::make_shared<Answers>();
};

// Whether the checks of these rights can throw PermissionUnknown. `rights` may be null.
inline bool may_ask(const config::Rights* rights) {
  return dynamic_cast<const ServiceRights*>(rights) != nullptr;
}

// Runs check() and asks the source whenever it throws PermissionUnknown, so the calling thread may
// block. Throws AuthUnavailable if a request gets no answer, or exceeds the limit of waiting
// requests.
bool ask_until_known(const std::function<bool()>& check, const Requester& requester = {});

}  // namespace leveret::server
