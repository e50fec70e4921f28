#include "server/core/auth/provider_document.h"

#include <chrono>
#include <fmt/format.h>
#include <stdexcept>

namespace leveret::server {

std::string fetch_from_provider(const std::string& address, const OutboundClient& client) {
  const std::optional<Url> url = parse_url(address);
  if (!url || url->scheme != "https" || url->host.empty())
    throw std::runtime_error("the provider: the address is not an https address");
  try {
    OutboundResponse answer =
        client.fetch({.url = *url, .timeout = std::chrono::seconds(3), .body_max = 1U << 20});
    if (answer.status != 200) throw std::runtime_error("status " + std::to_string(answer.status));
    return std::move(answer.body);
  } catch (const std::runtime_error& error) {
    throw std::runtime_error(fmt::format("{}: {}", url->shown(), error.what()));
  }
}

ProviderDocument::Fields ProviderDocument::fetch(const OutboundClient& client) {
  Fields fields;
  try {
    fields = std::make_shared<const JsonFields>(
        JsonFields::parse(fetch_from_provider(address_, client)));
  } catch (const std::invalid_argument& error) {
    throw std::runtime_error(
        fmt::format("{}: {}", parse_url(address_).value_or(Url()).shown(), error.what()));
  }
  const Lock lock(mutex_);
  return fields_ = fields;
}

ProviderDocument::Fields ProviderDocument::get(const OutboundClient& client) {
  constexpr MonotonicMs kRefreshMs = 600'000;
  constexpr MonotonicMs kRetryMs = 30'000;
  // Anybody can open the login page, which must not make the broker flood the provider.
  constexpr MonotonicMs kFirstRetryMs = 3000;
  Lock lock(mutex_);
  if (fields_ && (is_fetching_ || clock_.now_ms() < due_at_)) return fields_;
  const WaitLimit::Place place(waiters_);
  while (is_fetching_) fetched_.wait(lock.native());
  if (clock_.now_ms() >= due_at_) {
    is_fetching_ = true;
    lock.unlock();
    std::string error;
    try {
      fetch(client);
    } catch (const std::exception& failure) {
      error = failure.what();
    }
    lock.lock();
    is_fetching_ = false;
    due_at_ = clock_.now_ms() + (error.empty() ? kRefreshMs : fields_ ? kRetryMs : kFirstRetryMs);
    error_ = std::move(error);
    fetched_.notify_all();
  }
  if (!fields_) throw std::runtime_error(error_);
  return fields_;
}

ProviderDocument::Fields ProviderDocument::last() {
  const Lock lock(mutex_);
  return fields_;
}

}  // namespace leveret::server
