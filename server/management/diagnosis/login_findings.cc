#include "server/management/diagnosis/login_findings.h"

#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>

#include "server/core/auth/ldap/directory.h"
#include "server/management/ui/texts.h"

namespace leveret::server {

void add_login_findings(std::vector<Finding>& all, const BrokerContext& node) {
  constexpr std::int64_t kFortnightMs = 14 * 86'400'000LL;
  const auto warn = [&](std::string_view trouble,
                        const std::map<std::string_view, TextValue>& values) {
    all.push_back(
        {Severity::kWarning, trouble, "node", "", node.name,
         [text = format_text("attention." + std::string(trouble), values)] { return text; }});
  };
  const std::int64_t now_ms = node.clock().wall_ms();
  const auto report = node.certificates.get();
  for (const auto& [file, expiry] : report->expiries) {
    const std::int64_t left = expiry.at_s * 1000 - now_ms;
    if (left >= kFortnightMs) continue;
    warn(left < 0 ? "certificate_expired" : "certificate_expires",
         {{"file", file}, {"time", duration_text(std::abs(left))}, {"name", expiry.subject}});
  }
  for (const auto& [file, at_s] : report->list_expiries_s) {
    if (at_s * 1000 < now_ms)
      warn("crl_expired", {{"file", file}, {"time", duration_text(now_ms - at_s * 1000)}});
  }
  for (const std::string& reason : report->unused_lists) warn("crl_unused", {{"reason", reason}});
  for (const std::string& reason : report->renewal_errors)
    warn("tls_not_renewed", {{"reason", reason}});
  const std::shared_ptr<LdapDirectory> directory = node.users.get()->directory;
  if (const std::string reason = directory ? directory->problem() : ""; !reason.empty())
    warn("ldap_unavailable", {{"reason", reason}});
}

}  // namespace leveret::server
