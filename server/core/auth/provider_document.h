#pragma once

#include <condition_variable>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "server/core/auth/waiting.h"
#include "server/runtime/http/outbound_client.h"
#include "server/runtime/json/fields.h"

namespace leveret::server {

// Downloads a document of an OAuth 2 server. Blocks. Throws std::runtime_error, also if the address
// does not use https.
std::string fetch_from_provider(const std::string& address, const OutboundClient& client);

// The OpenID configuration of a provider. Any thread that may block.
class ProviderDocument {
 public:
  using Fields = std::shared_ptr<const JsonFields>;

  ProviderDocument(std::string address, const Clock& clock)
      : address_(std::move(address)), clock_(clock) {}

  const std::string& address() const { return address_; }
  // Downloads it. Throws std::runtime_error.
  Fields fetch(const OutboundClient& client);
  // Downloads it if the last one is ten minutes old. While that fails, the last one stays in use.
  // Throws std::runtime_error if there is none.
  Fields get(const OutboundClient& client);
  // Null: no download has succeeded. Does not block.
  Fields last();

 private:
  const std::string address_;
  const Clock& clock_;
  WaitLimit waiters_{16, 16, "too many sign-ons are waiting for the provider", false};
  Mutex mutex_;
  std::condition_variable fetched_;
  Fields fields_ LV_GUARDED_BY(mutex_);
  std::string error_ LV_GUARDED_BY(mutex_);
  MonotonicMs due_at_ LV_GUARDED_BY(mutex_) = 0;
  bool is_fetching_ LV_GUARDED_BY(mutex_) = false;
};

}  // namespace leveret::server
