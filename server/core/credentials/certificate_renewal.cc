#include "server/core/credentials/certificate_renewal.h"

#include <algorithm>
#include <cstddef>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kRenewalCheckMs = 1000;
// Loading can also fail for a passing reason, such as a lack of file descriptors.
constexpr int kChecksBetweenRetries = 30;

}  // namespace

CertificateRenewal::CertificateRenewal(Loop& loop, Credentials& credentials,
                                       std::function<void()> on_renewed, bool logs)
    : loop_(loop),
      contexts_{&credentials.amqp, &credentials.management, &credentials.metrics},
      errors_(credentials.renewal_errors),
      on_renewed_(std::move(on_renewed)),
      logs_(logs) {}

void CertificateRenewal::start() {
  const bool has_tls = std::any_of(contexts_.begin(), contexts_.end(),
                                   [](const auto* context) { return *context != nullptr; });
  if (has_tls && !std::exchange(started_, true)) check_later();
}

void CertificateRenewal::check_later() {
  loop_.call_at(loop_.now() + kRenewalCheckMs, [this](Loop&) {
    for (std::size_t i = 0; i < contexts_.size(); ++i) {
      const auto is_same = [&](const auto* other) { return *other == *contexts_[i]; };
      if (*contexts_[i] && std::none_of(contexts_.begin(), contexts_.begin() + i, is_same))
        check(**contexts_[i], &watches_[i], &errors_.at(i));
    }
    check_later();
  });
}

void CertificateRenewal::set_error(std::string* error, const std::string& text) {
  if (std::exchange(*error, text) != text && on_renewed_) on_renewed_();
}

void CertificateRenewal::check(const TlsContext& context, Watch* watch, std::string* error) {
  const std::string stamp = fingerprint_of_files(context.settings());
  if (stamp.empty() || stamp == context.stamp()) {
    *watch = {};
    return set_error(error, "");
  }
  // A file that is still being written may hold only part of a chain, so wait until it is stable.
  if (stamp != watch->stamp) {
    *watch = {stamp};
    return;
  }
  if (watch->checks++ % kChecksBetweenRetries != 0) return;
  const std::string file = context.settings().certificates.front().file;
  std::shared_ptr<const TlsContext> fresh;
  try {
    fresh = std::make_shared<const TlsContext>(context.settings());
  } catch (const std::runtime_error& failure) {
    if (logs_ && watch->checks == 1)
      spdlog::warn("the TLS files of {} have changed, but the previous ones stay in use: {}", file,
                   failure.what());
    return set_error(error, failure.what());
  }
  if (fresh->stamp() != stamp) return;
  // Listeners may share the context, and it must outlive the comparisons.
  std::shared_ptr<const TlsContext> previous;
  for (auto* slot : contexts_) {
    if (slot->get() == &context) previous = std::exchange(*slot, fresh);
  }
  error->clear();
  if (on_renewed_) on_renewed_();
  if (logs_)
    spdlog::info("the TLS files of {} have changed and are used for new connections", file);
}

}  // namespace leveret::server
