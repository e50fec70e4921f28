#include "server/management/diagnosis/queue_diagnosis.h"

#include <algorithm>
#include <cmath>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <utility>

#include "config/model/redelivery_keys.h"
#include "config/model/router_binding.h"
#include "protocol/utf8.h"
#include "server/core/queues/dead_letters/waiting_queues.h"
#include "server/frontends/mqtt/sessions/names.h"
#include "server/management/ui/texts.h"

namespace leveret::server {
namespace {

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kManyRedeliveries = 100;
constexpr auto kTroubles = std::to_array<std::string_view>(
    {"read_error", "full", "undeliverable", "paused", "stuck", "redelivers", "dead_letters",
     "no_consumer", "no_credit", "unmatched", "grows"});

// Applies Little's law. The short period suits a consumer that has just started, and the long
// period suits a slow one.
std::optional<std::int64_t> time_held_ms(const Trend& trend) {
  constexpr std::int64_t kShortMs = 10'000;
  double rate = trend.rate(Count::kAck, kShortMs);
  if (rate < 0.5) rate = trend.rate(Count::kAck, kMinuteMs - kTickMs);
  if (rate <= 0 || trend.now[Count::kUnacked] == 0) return std::nullopt;
  return std::llround(static_cast<double>(trend.now[Count::kUnacked]) * 1000 / rate);
}

}  // namespace

QueueDiagnosis::QueueDiagnosis(const QueueRow& queue, const History& history)
    : queue_(queue),
      trend_(history.of(queue)),
      unserved_ms_(trend_.now_ms -
                   std::max(trend_.created_ms, history.wall_of(queue.state.delivered_at))),
      losses_(find_losses(history.node(), {queue.vhost(), "queue", queue.name()},
                          settings_.expected_discards)) {}

QueueDiagnosis::QueueDiagnosis(const QueueRow& queue, Trend trend, std::int64_t unserved_ms,
                               std::vector<ReportedLoss> losses)
    : queue_(queue),
      trend_(std::move(trend)),
      unserved_ms_(unserved_ms),
      losses_(std::move(losses)) {}

bool QueueDiagnosis::is_delay_queue() const {
  // A paused queue has no deliveries either, but for another reason.
  if (settings_.paused) return false;
  return settings_.delays || (settings_.message_ttl_ms && settings_.dead_letter_exchange &&
                              kAllDeliveries.of(trend_.now) == 0 && depth_.consumers == 0);
}

bool QueueDiagnosis::is_full() const {
  if (depth_.waiting > 0 && !depth_.waiting_awaits_disk &&
      settings_.overflow != config::Overflow::kDropHead)
    return true;
  if (depth_.ready == 0 || (settings_.overflow == config::Overflow::kDropHead && in_ == 0))
    return false;
  return std::cmp_greater_equal(depth_.ready, settings_.max_length.value_or(INT64_MAX)) ||
         std::cmp_greater(depth_.ready_bytes + depth_.ready_bytes / depth_.ready,
                          settings_.max_length_bytes.value_or(INT64_MAX));
}

bool QueueDiagnosis::lacks_credit() const {
  const QueueState& state = queue_.state;
  const auto& credits = state.credit_by_consumer;
  if (credits.empty() || depth_.ready <= selection_.delayed + selection_.unmatched) return false;
  if (state.active_tag)
    return credits.front() == std::pair(state.unacked_by_consumer.front().first, 0U);
  return credits.size() == depth_.consumers &&
         std::ranges::all_of(credits, [](const auto& it) { return it.second == 0; });
}

bool QueueDiagnosis::may_have_trouble(const QueueState& state,
                                      const config::QueueSettings& settings) {
  return state.messages() + state.depth.dead + state.depth.waiting > 0 || state.depth.awaits_disk ||
         settings.paused || CountSelector(Count::kRedeliver).of(state.counts) >= kManyRedeliveries;
}

bool QueueDiagnosis::is(std::string_view what) const {
  if (what == "not_empty") return queue_.state.messages() > 0;
  if (what == "loss") return !losses_.empty();
  if (what == "read_error") return queue_.state.read_error != nullptr;
  // A stream is meant to grow, and to keep what nobody reads.
  if (queue_.state.stream && has_word(kTroubles, what)) return false;
  if (settings_.holds_discards && has_word(kTroubles, what)) return false;
  if (what == "full") {
    const bool is_ring_buffer = settings_.overflow == config::Overflow::kDropHead &&
                                settings_.expected_discards[index_of(DiscardReason::kOverflow)];
    return is_full() && !is_ring_buffer;
  }
  if (what == "undeliverable")
    return (depth_.dead > 0 && !depth_.is_forwarding) || depth_.awaits_disk;
  if (what == "paused") return settings_.paused;
  if (what == "stuck")
    return queue_.state.holder || (depth_.unacked > 0 && acks_ == 0 && unserved_ms_ >= kMinuteMs);
  if (what == "redelivers")
    return trend_.last_minute(Count::kRedeliver) >=
           kManyRedeliveries + 2 * (acks_ + trend_.last_minute(Count::kDeliverNoAck) +
                                    static_cast<std::int64_t>(depth_.unacked));
  const bool unserved = depth_.ready > 0 && depth_.consumers == 0;
  if (what == "dead_letters") return unserved && queue_.state.head_is_dead_letter;
  if (what == "no_consumer") return unserved;
  // A busy consumer often has no credit for a moment.
  if (what == "no_credit")
    return lacks_credit() && depth_.unacked == 0 && unserved_ms_ >= kMinuteMs;
  if (what == "unmatched") return selection_.unmatched > 0;
  if (what != "grows")
    throw std::invalid_argument(fmt::format(
        "the parameter 'only' must be one of not_empty, loss, {}", fmt::join(kTroubles, ", ")));
  // The thresholds ignore the normal fluctuation of a busy queue. The current rate excludes a burst
  // that is already draining.
  return depth_.ready >= 10 && change_ >= std::max<std::int64_t>(10, in_ / 50) &&
         trend_.rate(kDepth) >= 0;
}

std::string_view QueueDiagnosis::trouble() const {
  if (is("read_error")) return "read_error";
  for (const std::string_view what : kTroubles) {
    if (!is(what) || (is_delay_queue() && what != "full" && what != "undeliverable")) continue;
    if (what != "no_consumer" || trend_.last_minute({Count::kGet, Count::kGetNoAck}) == 0)
      return what;
  }
  return "";
}

std::int64_t QueueDiagnosis::lost() const {
  std::int64_t sum = 0;
  for (const ReportedLoss& loss : losses_) sum += loss.count();
  return sum;
}

bool QueueDiagnosis::is_trouble_a_loss() const {
  const std::string_view what = trouble();
  return std::any_of(losses_.begin(), losses_.end(),
                     [what](const ReportedLoss& loss) { return loss.trouble() == what; });
}

Severity QueueDiagnosis::severity() const {
  return losses_.empty() ? trouble_severity() : Severity::kWarning;
}

Severity QueueDiagnosis::trouble_severity() const {
  const std::string_view what = trouble();
  if (what.empty()) return Severity::kNone;
  if (what == "paused") return Severity::kNotice;
  const bool only_waits =
      what == "dead_letters" || what == "no_consumer" || what == "no_credit" || what == "unmatched";
  return only_waits && in_ == 0 ? Severity::kNotice : Severity::kWarning;
}

std::int64_t QueueDiagnosis::weight() const {
  // The packed value fits the 53 bits that a JSON number holds exactly.
  constexpr std::int64_t kMost = (1 << 25) - 1;
  if (queue_.state.stream) return 0;
  const Severity how_bad = severity();
  const std::int64_t growth =
      how_bad == Severity::kNone ? 0 : std::clamp<std::int64_t>(change_, 0, kMost);
  return static_cast<std::int64_t>(!losses_.empty()) << 52 |
         static_cast<std::int64_t>(how_bad) << 50 | growth << 25 |
         std::min(static_cast<std::int64_t>(depth_.ready), kMost);
}

std::string QueueDiagnosis::describe_flow(std::string_view key) const {
  return format_text(key, {{"change", std::abs(change_)},
                           {"in", in_},
                           {"out", std::max<std::int64_t>(in_ - change_, 0)}});
}

std::string QueueDiagnosis::describe_consumers(const std::vector<ConsumerRow>& consumers) const {
  if (consumers.empty()) return format_text("why.polled");
  std::uint64_t held = 0;
  std::uint64_t allowed = 0;
  bool bounded = true;
  for (const ConsumerRow& row : consumers) {
    if (!row.is_active()) continue;
    const std::uint64_t most = row.consumer->terms.prefetch != 0 ? row.consumer->terms.prefetch
                                                                 : row.channel->global_prefetch;
    held += row.unacked();
    allowed += most;
    bounded &= most != 0;
  }
  const auto each = time_held_ms(trend_);
  const std::string who =
      format_text(consumers.size() == 1 ? "why.one_consumer" : "why.consumers",
                  {{"n", consumers.size()}, {"name", consumers.front().connection->label()}});
  const std::string holding = format_text(bounded          ? "why.held_of"
                                          : lacks_credit() ? "why.held_no_credit"
                                                           : "why.held",
                                          {{"n", held}, {"allowed", allowed}});
  return format_text(held == 0 ? (lacks_credit() ? "why.no_credit" : "why.reads_slowly")
                     : each    ? "why.takes"
                               : "why.no_ack",
                     {{"n", consumers.size()},
                      {"who", who},
                      {"held", holding},
                      {"time", duration_text(each.value_or(0))}});
}

std::string QueueDiagnosis::describe_rules(const std::vector<ConsumerRow>& consumers) const {
  constexpr std::size_t kRulesMax = 3;
  constexpr std::size_t kRuleBytesShown = 200;
  std::set<std::string> rules;
  for (const ConsumerRow& row : consumers) {
    const auto rule = protocol::FieldTable(row.consumer->arguments).find(config::kRuleArgument);
    if (!rule || !row.is_active() || rules.size() == kRulesMax) continue;
    rules.emplace(rule->payload.substr(0, protocol::utf8_cut(rule->payload, kRuleBytesShown)));
  }
  if (rules.empty()) return "";
  const std::string list = fmt::format("{}", fmt::join(rules, "; "));
  return " " + format_text("why.rules", {{"rules", list}});
}

std::string QueueDiagnosis::reason(const std::vector<ConsumerRow>& consumers) const {
  std::vector<std::string> sentences;
  sentences.reserve(losses_.size() + 1);
  for (const ReportedLoss& loss : losses_)
    sentences.push_back(loss.text(queue_.state.losses.get()));
  // After a recent loss, "100 in, 100 out" would mislead.
  const bool is_losing =
      std::ranges::any_of(losses_, [](const ReportedLoss& it) { return it.age_ms < kMinuteMs; });
  if (!is_losing || (!trouble().empty() && !is_trouble_a_loss()))
    sentences.push_back(describe_state(consumers));
  if (queue_.state.losses)
    sentences.push_back(describe_other_discards(queue_.state.losses->discards.totals, losses_));
  std::erase(sentences, "");
  return fmt::format("{}", fmt::join(sentences, " "));
}

std::string QueueDiagnosis::describe_limits() const {
  if (settings_.paused || depth_.ready <= selection_.delayed + selection_.unmatched) return "";
  // Without consumers, clients may poll with basic.get.
  if (!queue_.state.could_deliver && depth_.consumers > 0) return "";
  if (settings_.groups_take_turns() && settings_.limits_groups() && !selection_.has_free_group)
    return " " + format_text("why.group_limit", {{"n", *settings_.group_concurrency}});
  if (settings_.delivery_rate && selection_.is_paced)
    return " " + format_text("why.rate", {{"rate", fmt::format("{:g}", *settings_.delivery_rate)}});
  if (settings_.group_by && !settings_.group_concurrency && queue_.state.could_deliver)
    return " " + format_text("why.groups", {{"n", selection_.groups}});
  return "";
}

std::string QueueDiagnosis::describe_state(const std::vector<ConsumerRow>& consumers) const {
  std::string text = main_reason(consumers);
  if (depth_.waiting > 0)
    text += " " + format_text(
                      depth_.waiting_awaits_disk ? "why.waiting_for_disk" : "why.waiting_for_room",
                      {{"n", depth_.waiting}, {"name", queue_.name()}});
  if (selection_.delayed > 0) text += " " + format_text("why.delayed", {{"n", selection_.delayed}});
  text += describe_limits();
  // A policy cannot be refused for these, because the missing keys may come from arguments.
  if (settings_.group_concurrency && !settings_.group_by)
    text += " " + format_text("why.concurrency_unused");
  if (settings_.retry_backoff == config::RetryBackoff::kExponential &&
      !config::retry_waits_can_grow(settings_))
    text += " " + format_text("why.backoff_unused");
  if (settings_.retry_backoff == config::RetryBackoff::kExponential && !settings_.retry_type &&
      settings_.type == config::QueueType::kClassic)
    text += " " + format_text("why.classic_retries");
  if (settings_.group_by && selection_.ungrouped > 0) {
    const std::string& field = *settings_.group_by;
    text += " " + format_text("why.ungrouped", {{"n", selection_.ungrouped}, {"field", field}});
    if (has_word(config::rule::kPropertyNames, field))
      text += " " + format_text("why.group_property", {{"field", field}});
  }
  if (selection_.auto_ack_consumers > 0)
    text += " " + format_text("why.group_auto_ack", {{"n", selection_.auto_ack_consumers}});
  if (selection_.too_costly > 0 && selection_.unmatched > 0)
    text += " " + format_text("why.costly_selector", {{"n", selection_.too_costly}});
  return text;
}

std::string QueueDiagnosis::main_reason(const std::vector<ConsumerRow>& consumers) const {
  if (const auto& failed = queue_.state.read_error) {
    return format_text(failed->error->used_up() ? "why.read_waits" : "why.read_error",
                       {{"error", failed->error->what}, {"n", failed->messages}});
  }
  if (const auto& stream = queue_.state.stream) {
    const bool is_bounded = settings_.max_age_ms || settings_.max_length_bytes;
    return format_text(is_bounded ? "why.stream" : "why.endless_stream",
                       {{"n", depth_.ready}, {"size", bytes_text(depth_.ready_bytes)}}) +
           " " +
           format_text(stream->places.empty() ? "why.no_reader" : "why.readers",
                       {{"n", stream->places.size()}, {"lag", stream->greatest_lag()}});
  }
  const std::string_view what = trouble();
  const std::map<std::string_view, TextValue> values{
      {"n", depth_.ready},
      {"in", in_},
      {"kept", depth_.dead},
      {"acks", acks_},
      {"again", trend_.last_minute(Count::kRedeliver)},
      {"time", duration_text(unserved_ms_)}};
  if (what == "paused") {
    const config::PolicyDefinition* policy = queue_.listed.policy.pausing_policy();
    if (policy == nullptr) return format_text("why.paused", values);
    return format_text("why.paused_by_policy", {{"n", depth_.ready}, {"name", policy->name}});
  }
  if (const auto& holder = queue_.state.holder) {
    return format_text(
        holder->is_unsent ? "why.holds_output" : "why.holds_unacked",
        {{"name", holder->tag}, {"n", holder->unacked}, {"size", bytes_text(holder->bytes)}});
  }
  if (depth_.awaits_disk) return format_text("why.awaits_disk");
  if (what == "undeliverable" && depth_.has_cycle) return format_text("why.cycle", values);
  if (what == "unmatched") {
    const char* key = settings_.single_active_consumer ? "why.unmatched_active" : "why.unmatched";
    return format_text(key, {{"n", selection_.unmatched}}) + describe_rules(consumers);
  }
  // Consumers that wait for the rate are not slow.
  if (what == "grows" && selection_.is_paced && queue_.state.could_deliver)
    return describe_flow("why.grows");
  if (what == "grows") return describe_flow("why.grows") + " " + describe_consumers(consumers);
  if (what == "stuck" || what == "no_credit")
    return format_text("why.stuck", values) + " " + describe_consumers(consumers);
  if (what == "full" && mqtt::is_subscriber_queue(queue_.name()))
    return format_text(settings_.overflow == config::Overflow::kDropHead ? "why.full_mqtt"
                                                                         : "why.full_mqtt_refuses",
                       values);
  if (what == "full")
    return format_text(settings_.overflow != config::Overflow::kDropHead ? "why.full_refuses"
                       : settings_.dead_letter_exchange                  ? "why.full_dead_letters"
                                                                         : "why.full_drops",
                       values);
  if (what == "dead_letters")
    return format_text(in_ > 0 ? "why.new_dead_letters" : "why.dead_letters", values);
  if (const auto id = mqtt::client_of_session(queue_.name()); id && what == "no_consumer") {
    return format_text(
        "why.mqtt_offline",
        {{"name", std::string(*id)}, {"n", depth_.ready}, {"time", duration_text(unserved_ms_)}});
  }
  if (what == "no_consumer")
    return format_text("why.no_consumer", values) +
           (is("grows") ? " " + describe_flow("why.grows") : "");
  if (what == "redelivers" && settings_.may_reorder_returns() && settings_.has_strict_requeue_order)
    return format_text("why.redelivers", values) + " " + format_text("why.strict_requeue");
  if (!what.empty())
    return format_text(what == "redelivers" ? "why.redelivers" : "why.undeliverable", values);
  if (depth_.ready > 0 && is_waiting_queue(queue_.name())) {
    return format_text(
        "why.waiting_for_room",
        {{"n", depth_.ready}, {"name", settings_.dead_letter_routing_key.value_or("")}});
  }
  if (depth_.ready > 0 && is_delay_queue()) return format_text("why.waiting_room", values);
  if (const double rate = trend_.rate(kDepth); depth_.ready >= 10 && rate < 0)
    return format_text(
        "why.shrinks",
        {{"n", depth_.ready},
         {"time", duration_text(std::llround(static_cast<double>(depth_.ready) * 1000 / -rate))}});
  const bool waits_for_consumers = !consumers.empty() && !queue_.state.could_deliver &&
                                   (depth_.unacked > 0 || lacks_credit()) &&
                                   depth_.ready > selection_.delayed;
  const std::string cause = waits_for_consumers ? " " + describe_consumers(consumers) : "";
  if (in_ == 0 && change_ == 0)
    return format_text(queue_.state.messages() == 0 ? "why.idle" : "why.rests", values) + cause;
  return describe_flow(change_ * 2 > in_ ? "why.filling" : "why.steady") + cause;
}

std::optional<std::int64_t> ack_time_ms(const ConsumerRow& consumer, const History& history) {
  return time_held_ms(history.of(*consumer.connection, *consumer.channel));
}

std::string describe_group(const queue::BlockedGroup& group) {
  return format_text(group.waiting > 0 ? "why.group_blocked" : "why.group_oldest",
                     {{"name", group.name}, {"n", group.waiting}});
}

}  // namespace leveret::server
