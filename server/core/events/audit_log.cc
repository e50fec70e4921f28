#include "server/core/events/audit_log.h"

#include "server/runtime/json/writer.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

bool AuditLog::wants_events() const {
  return log_of(LogArea::kAudit).should_log(spdlog::level::debug);
}

void AuditLog::on_event(const LifecycleEvent& event) {
  using enum LifecycleEvent::Kind;
  // Logins, alarms and links have log lines of their own.
  for (const auto kind : {kLoginSucceeded, kLoginFailed, kAlarmSet, kAlarmCleared, kShovelStatus,
                          kShovelRemoved, kFederationLinkStatus, kFederationLinkRemoved}) {
    if (event.kind == kind) return;
  }
  log_of(LogArea::kAudit)
      .debug("audit: {} {}", event.name(), to_json(protocol::FieldTable(event.fields)));
}

}  // namespace leveret::server
