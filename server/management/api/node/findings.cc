#include "server/management/api/node/findings.h"

#include <string>
#include <vector>

#include "server/core/clients/access/access_check.h"
#include "server/management/api/messages/discarded.h"
#include "server/management/diagnosis/attention.h"
#include "server/management/ui/texts.h"

namespace leveret::server {
namespace {

// A routing key is part of a message. So a user sees it only if the user has published it, or could
// bind a queue to receive it.
bool sees_unroutable_key(Call& call, const ListedExchange& exchange, const UnroutableKey& key) {
  if (call.has(Role::kAdministrator) || (key.publisher && key.publisher->user == call.user.name))
    return true;
  const std::string& name = exchange.definition.name;
  return call.passes(exchange.definition.vhost, [&](const AccessCheck& access) -> ErrorResult {
    if (auto refusal = access.bind_from(name)) return refusal;
    if (!exchange::has_topics(exchange.spec.type)) return std::nullopt;
    return access.bind_topic(name, key.routing_key);
  });
}

void write_unroutable_keys(JsonWriter& out, Call& call, const ListedExchange& exchange) {
  out.array("unroutable_keys", [&] {
    if (!exchange.flow) return;
    for (const UnroutableKey& key : exchange.flow->unroutable) {
      if (!sees_unroutable_key(call, exchange, key)) continue;
      out.object([&] {
        out.field("routing_key", key.routing_key).field("count", key.count);
        out.field("last_at", call.history.wall_of(key.last_at));
        if (!key.publisher) {
          out.field("delayed", true);
        } else if (call.sees_clients_of(key.publisher->user)) {
          out.field("user", key.publisher->user).field("client", key.publisher->label);
          out.field("connection", key.publisher->connection);
        }
      });
    }
  });
}

// The text of a loss in a vhost that keeps discarded messages.
std::string as_kept(std::string text) {
  constexpr std::string_view kDropped = " dropped,";
  if (const std::size_t at = text.find(kDropped); at != std::string::npos)
    text.replace(at, kDropped.size(), " discarded,");
  return text + " " + format_text("attention.kept");
}

}  // namespace

void write_finding(JsonWriter& out, Call& call, const Finding& finding) {
  out.field("severity", name_of(finding.severity)).field("trouble", finding.trouble);
  out.field("kind", finding.kind).field("vhost", finding.vhost).field("name", finding.name);
  const bool is_kept =
      finding.lost > 0 && finding.can_be_kept && sees_discarded_messages(call, finding.vhost);
  out.field("text", is_kept ? as_kept(finding.text()) : finding.text())
      .field("loss", finding.lost > 0);
  if (finding.lost > 0) {
    out.field("lost", finding.lost).field("reason", finding.reason);
    out.field("last_at", call.node.clock().wall_ms() - finding.age_ms);
    out.field("deleted", finding.is_deleted);
    if (is_kept) out.field("kept", true);
  }
  if (finding.consumer != nullptr && call.sees(*finding.consumer))
    out.field("connection", finding.consumer->name);
  if (!finding.policy.empty()) out.field("policy", finding.policy);
  if (finding.exchange != nullptr) write_unroutable_keys(out, call, *finding.exchange);
  if (finding.dead_letter == nullptr) return;
  out.field("exchange", finding.dead_letter->exchange);
  if (call.has(Role::kAdministrator) ||
      call.may(finding.vhost, config::Access::kRead, "queue", finding.name))
    out.field("routing_key", finding.dead_letter->routing_key);
}

void write_discarded(JsonWriter& out, const DiscardCounts& counts) {
  if (counts == DiscardCounts()) return;
  out.object("discarded", [&] {
    for (std::size_t i = 0; i < counts.size(); ++i) {
      if (counts[i] > 0) out.field(config::kDiscardReasonNames[i], counts[i]);
    }
  });
}

void write_exchange_findings(JsonWriter& out, Call& call, const ListedExchange& exchange) {
  out.objects("findings", exchange_findings(call.node, exchange, call.history),
              [&](const Finding& finding) { write_finding(out, call, finding); });
  write_unroutable_keys(out, call, exchange);
}

}  // namespace leveret::server
