#include "server/reload/loss_report.h"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>

#include "server/links/shovels/shovel_queues.h"
#include "server/links/shovels/shovels.h"

namespace leveret::server {
namespace {

std::string messages_of(const QueueRow& queue, std::uint64_t count) {
  return count_of_messages(count) + " of " +
         describe_definition("queue", queue.vhost(), queue.name());
}

void add_drop(std::uint64_t count, const std::string& text, ReloadReport* report) {
  report->lost += count;
  report->add("drop", text);
}

bool refuses_publishes(const QueueRow& queue, const config::QueueSettings& settings) {
  const auto& depth = queue.state.depth;
  return settings.overflow != config::Overflow::kDropHead &&
         (std::cmp_greater_equal(depth.ready, config::kLengthLimit.of(settings)) ||
          std::cmp_greater_equal(depth.ready_bytes, config::kBytesLimit.of(settings)));
}

// Messages that expire within moments of the reload are lost to it as well.
config::QueueSettings a_moment_later(const config::QueueSettings& now, config::QueueSettings then) {
  constexpr std::int64_t kMomentMs = 5000;
  if (config::shortens_ttl(now, then)) *then.message_ttl_ms -= kMomentMs;
  if (config::kAgeLimit.is_lowered(now, then)) *then.max_age_ms -= kMomentMs;
  return then;
}

}  // namespace

LossReport::LossReport(BrokerContext& node, Shovels& shovels, const FilePlan& plan,
                       const QueueRows& queues, const Forecast& forecast)
    : node_(node), shovels_(shovels), plan_(plan), forecast_(forecast) {
  for (const QueueRow& it : queues) {
    if (it.state.messages() + it.state.depth.dead + it.state.depth.waiting > 0)
      rows_.emplace_hint(rows_.end(), PlanName{it.vhost(), it.name()}, &it);
  }
}

bool LossReport::drops_at_once(const std::vector<Danger>& dangers) {
  ReloadReport trial;
  add_shovels(/*allows_loss=*/true, &trial);
  LossPreview preview(node_);
  for (const Danger& danger : dangers) {
    if (danger.change.kind == "node" || trial.lost > 0) return true;
    const PlanName name{danger.change.vhost, danger.change.name};
    if (danger.keys.empty() || !rows_.contains(name)) continue;
    // Of the queue's limits, only this one counts: another may be held back already.
    const config::QueueSettings& now = rows_.at(name)->listed.settings;
    config::QueueSettings then = forecast_.queues.at(name).after.settings;
    const bool is_overflow = danger.keys.front() == config::kOverflowKey;
    for (const config::QueueLimit& it : config::kQueueLimits) {
      if (it.key != danger.keys.front() && (!is_overflow || it.is_duration))
        then.*it.setting = now.*it.setting;
    }
    if (danger.keys.front() != config::kMessageTtlLimit.key) then.earlier_ttls = now.earlier_ttls;
    add_queue(*rows_.at(name), then, preview, &trial);
  }
  return trial.lost > 0;
}

void LossReport::note_planned_settings(const Control& control) {
  const PlannedQueues queues(control, plan_);
  for (const auto& [name, queue] : forecast_.queues) {
    if (const auto after = queues.after(name); after && rows_.contains(name))
      planned_[name] = after->settings;
  }
}

void LossReport::add_to(const std::vector<Danger>& accepted, const std::set<PlanName>& retimed,
                        const std::set<std::string>& held_before, ReloadReport* report) const {
  LossPreview preview(node_);
  std::set<PlanName> counted;
  for (auto [name, then] : planned_) {
    const QueueRow& queue = *rows_.at(name);
    const config::QueueSettings& now = queue.listed.settings;
    if (plan_.allows_loss || retimed.contains(name)) {
      if (!now.earlier_ttls.empty() && config::shortens_ttl(now, then))
        report->add("change", describe_definition("queue", name.first, name.second) +
                                  ": waiting messages no longer keep their earlier TTL");
    } else {
      if (config::kMessageTtlLimit.is_lowered(now, then))
        report->add("keep", "the earlier TTL for " + messages_of(queue, queue.state.messages()));
      then.message_ttl_ms = now.message_ttl_ms;
      then.earlier_ttls = now.earlier_ttls;
    }
    const std::uint64_t lost_before = report->lost;
    if (then != now) add_queue(queue, then, preview, report);
    if (report->lost > lost_before) counted.insert(name);
  }
  std::set<std::string> known;
  for (const Danger& danger : accepted) {
    const HeldChange& it = danger.change;
    if (!known.insert(it.identity()).second) continue;
    const bool was_held = held_before.contains(it.identity());
    if (was_held && !danger.binding)
      report->add("change", it.object + ": " + (it.wanted.empty() ? "it" : it.wanted) +
                                " is no longer held back");
    if (it.kind == "node") {
      add_drop(
          forecast_.evicted_discards,
          "about " + count_of_messages(forecast_.evicted_discards) + " that are kept as discarded",
          report);
    } else if (danger.keys.empty() || !counted.contains({it.vhost, it.name})) {
      report->add("warning", it.text());
    }
  }
  add_shovels(plan_.allows_loss, report);
}

void LossReport::add_queue(const QueueRow& queue, const config::QueueSettings& then,
                           LossPreview& preview, ReloadReport* report) const {
  const config::QueueSettings& now = queue.listed.settings;
  const auto& depth = queue.state.depth;
  if (refuses_publishes(queue, then) && !refuses_publishes(queue, now))
    report->add("warning", describe_definition("queue", queue.vhost(), queue.name()) +
                               " will refuse new messages until it is shorter");
  const bool lowers_ttl = config::shortens_ttl(now, then);
  if (lowers_ttl && depth.unacked > 0)
    report->add("warning", messages_of(queue, depth.unacked) +
                               ", now unacked, may exceed the new TTL if requeued");
  const std::uint64_t all = depth.ready + depth.dead + depth.waiting;
  if (all == 0) return;
  if (LossPreview::expires_sooner(queue, then))
    return add_drop(all,
                    fmt::format("{}, which expires after {} without use", messages_of(queue, all),
                                config::kExpiresLimit.describe(then)),
                    report);
  if (depth.dead > 0 && now.keeps_dead_letters() && !then.keeps_dead_letters())
    add_drop(depth.dead, messages_of(queue, depth.dead) + ", held for at-least-once dead-lettering",
             report);
  std::uint64_t count = depth.ready + depth.waiting;
  bool is_exact = false;
  try {
    count = preview.lost_of(queue, a_moment_later(now, then));
    is_exact = !preview.is_upper_bound();
  } catch (const std::runtime_error&) {
    // A queue that cannot be read, such as on a full disk, must not prevent a reload.
  }
  if (lowers_ttl && count < depth.ready)
    report->add("warning", messages_of(queue, depth.ready - count) + " will expire at an age of " +
                               config::kMessageTtlLimit.describe(then));
  if (count == 0) return;
  std::string text = (is_exact ? "" : "up to ") + messages_of(queue, count);
  if (forecast_.queues.at({queue.vhost(), queue.name()}).keeps_dead_letters)
    return report->add("dead-letter", text);
  if (then.dead_letter_exchange)
    text += ", unless its dead-letter exchange routes them to a queue with room";
  add_drop(count, text, report);
}

void LossReport::add_shovels(bool allows_loss, ReloadReport* report) const {
  for (const auto& name : ShovelQueueChanges(*node_.registry.in_force(), plan_.in_force).released) {
    if (!rows_.contains(name)) continue;
    const std::uint64_t count = rows_.at(name)->state.messages();
    const std::string text =
        messages_of(*rows_.at(name), count) + ", whose shovel is removed or gets another source";
    allows_loss ? add_drop(count, text, report) : report->add("keep", text);
  }
  for (const auto& shovel : shovels_.list()) {
    const config::ParameterDefinition& old = shovel->definition();
    const auto* fresh = plan_.in_force.parameters.get(config::catalog_key(old));
    if ((fresh != nullptr && *fresh == old) || shovel->stuck_backlog().empty()) continue;
    const std::uint64_t count = shovel->progress().pending + shovel->progress().remote_ready;
    if (count == 0) continue;
    add_drop(count,
             count_of_messages(count) + " of " +
                 describe_definition("shovel", old.vhost, old.name) +
                 ", in its temporary queue on the source broker",
             report);
  }
}

}  // namespace leveret::server
