#include "server/management/diagnosis/queue_losses.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "server/management/ui/texts.h"

namespace leveret::server {

std::string_view ReportedLoss::trouble() const {
  if (what.dead_letter) return "dead_letters_lost";
  if (what.reason == DiscardReason::kOverflow) return "full";
  // "undeliverable" is the problem of dead letters that a queue still keeps.
  if (what.reason == DiscardReason::kUndeliverable) return "undelivered";
  return config::kDiscardReasonNames.at(index_of(what.reason));
}

std::string ReportedLoss::text(const QueueLosses* last) const {
  std::string text = format_text(what.dead_letter ? "why.lost_dead_letters" : "why.lost",
                                 {{"n", what.count}, {"reason", explanation_of(what)}});
  const bool has_died =
      what.reason >= DiscardReason::kExpired && what.reason <= DiscardReason::kDeliveryLimit;
  if (what.dead_letter && last != nullptr && last->counts[FlowCount::kDeadLettersLost] > 0) {
    text += " " + format_text("why.lost_exchange",
                              {{"name", last->exchange.empty() ? "amq.default" : last->exchange}});
  } else if (has_died && what.because.empty()) {
    text += " " + format_text("why.lost_no_exchange");
  }
  return text + " " +
         format_text(age_ms < 60'000 ? "why.lost_now" : "why.lost_ago",
                     {{"time", duration_text(age_ms)}});
}

std::vector<ReportedLoss> find_losses(const BrokerContext& node, const LossSite& site,
                                      config::DiscardReasons expected) {
  std::vector<ReportedLoss> found;
  for (const Loss& loss : node.losses().at(site)) {
    if (!expected[index_of(loss.reason)])
      found.push_back({loss, node.clock().now_ms() - loss.last_at});
  }
  return found;
}

std::string describe_other_discards(DiscardCounts totals, const std::vector<ReportedLoss>& losses) {
  for (const ReportedLoss& loss : losses) {
    std::uint64_t& total = totals.at(index_of(loss.what.reason));
    total -= std::min(total, loss.what.count);
  }
  std::vector<std::string> parts;
  for (std::size_t i = 0; i < totals.size(); ++i) {
    if (totals[i] > 0)
      parts.push_back(
          fmt::format("{} {}", config::kDiscardReasonNames[i], TextValue(totals[i]).text));
  }
  if (parts.empty()) return "";
  return format_text("why.discards", {{"counts", fmt::to_string(fmt::join(parts, ", "))}});
}

}  // namespace leveret::server
