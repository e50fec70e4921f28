#include "server/core/queues/dead_letters/dead_letter.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "exchange/types/routing_slip.h"
#include "queue/message/message_editor.h"
#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/gather/responder.h"
#include "server/core/queues/dead_letters/death_history.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/delayed_message.h"
#include "server/core/queues/publish/joint_publish.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace {

Discard delayed_discard(QueueLosses::Cause cause) {
  using enum QueueLosses::Cause;
  if (cause == kDuplicate) return {.reason = DiscardReason::kDuplicate, .intended = true};
  if (cause == kFiltered) return {.reason = DiscardReason::kUnroutable, .intended = true};
  if (cause == kRefused)
    return {.reason = DiscardReason::kOverflow, .because = "a queue was full when the delay ended"};
  return {.reason = DiscardReason::kUnroutable,
          .because = "the exchange was deleted before the delay ended"};
}

}  // namespace

void DeadLetters::add(const QueueHost& source, const queue::Effect& effect) {
  loop_.assert_home();
  const config::QueueSettings& settings = source.settings();
  Letter letter;
  letter.effect = effect;
  letter.queue_id = source.id();
  letter.source = source.store_key();
  letter.vhost = source.identity().vhost;
  letter.queue = source.identity().name;
  letter.exchange = settings.dead_letter_exchange.value_or("");
  letter.has_routing_key = settings.dead_letter_routing_key.has_value();
  letter.routing_key = settings.dead_letter_routing_key.value_or("");
  letter.delayed = settings.delays;
  if (source.counts_deliveries() && !effect.message->trailer().empty())
    letter.failures = queue::failed_deliveries_of(effect);
  letter.admitted_to = queues_of(loop_).waiting_queues().target_of(source.id());
  letters_.push_back(std::move(letter));
}

void DeadLetters::publish_all() {
  running_ = true;
  while (!letters_.empty()) {
    const Letter letter = std::move(letters_.front());
    letters_.pop_front();
    if (letter.effect.kept) {
      publish_kept(letter);
    } else if (!publish(letter)) {
      settle(letter);
    }
  }
  running_ = false;
}

void DeadLetters::settle(const Letter& letter) {
  if (letter.effect.appended) store_of(loop_).settle(letter.source, letter.effect);
}

void DeadLetters::count_published(const Letter& letter, const Route& route) {
  const auto vhost = routes_of(loop_).find(letter.vhost);
  if (vhost == nullptr || letter.attempts > 0) return;
  vhost->tallies->count(letter.exchange, FlowCount::kDeadLettersIn);
  if (!route.events.empty()) vhost->tallies->count(*route.routes, route.events);
  // The default exchange has no events.
  if (letter.exchange.empty() && route.targets.empty())
    vhost->tallies->count("", FlowCount::kUnmatched);
}

bool DeadLetters::count_lost(const Letter& letter, QueueLosses::Cause cause, bool taken,
                             std::string_view because) {
  std::optional<DiscardLabel> kept;
  if (!letter.delayed) {
    kept = discard(loop_,
                   {letter.queue_id, letter.vhost, cause, letter.exchange, letter.key(), because});
    if (kept) kept->queue = letter.queue;
  } else if (const auto vhost = routes_of(loop_).find(letter.vhost)) {
    Discard what{.reason = DiscardReason::kUnroutable, .because = because};
    if (cause == QueueLosses::Cause::kNoRoute) {
      vhost->tallies->note_unroutable(letter.exchange, letter.key(), ConnectionId(), nullptr,
                                      loop_.now(), because);
    } else {
      what = delayed_discard(cause);
      discard(*vhost, letter.exchange, what);
    }
    if (is_kept_at(loop_, *vhost, letter.exchange, what)) {
      kept = DiscardLabel{.reason = what.reason,
                          .because = what.because,
                          .queue = letter.admitted_to ? letter.routing_key : "",
                          .is_delayed = !letter.admitted_to};
    }
  }
  if (!kept) return false;
  queue::Effect effect = letter.effect;
  effect.appended &= !taken && !effect.kept;
  queues_of(loop_).keeper()->add(letter.vhost, std::move(*kept), letter.source, effect);
  return effect.appended;
}

bool DeadLetters::count_unrouted(const Letter& letter, const Routed& routed) {
  using enum QueueLosses::Cause;
  if (!routed.filtered)
    return count_lost(letter, kNoRoute, /*taken=*/false,
                      describe_read_problem(routed.read_problem));
  return count_lost(letter, routed.duplicate ? kDuplicate : kFiltered);
}

bool DeadLetters::count_outcome(const Letter& letter, const LetterOutcome& outcome, bool taken) {
  using enum QueueLosses::Cause;
  if (outcome.backlog_in)
    queues_of(loop_).budget().note_target_backlog(letter.queue_id, *outcome.backlog_in);
  // Its queue still has it.
  if (letter.effect.kept && !outcome.offered) return false;
  if (outcome.refused) return count_lost(letter, kRefused, taken);
  if (outcome.cycle) return count_lost(letter, kCycle, taken);
  if (outcome.offered) return false;
  // Its queues were deleted after it was routed. The next routes may lead to an alternate exchange.
  constexpr int kAttemptsMax = 8;
  if (letter.attempts == kAttemptsMax || letter.admitted_to || loop_.loops().stopping())
    return count_lost(letter, kNoRoute);
  loop_.call_at(
      loop_.now() + (MonotonicMs{2} << letter.attempts),
      [this, letter, recorded = begin_recording(), left = begin_leaving(letter.source)](Loop&) {
        ++letters_.emplace_back(letter).attempts;
        publish_all();
        recorded();
        left();
      });
  return true;
}

std::pair<std::function<void()>, std::function<void()>> DeadLetters::begin_move(
    queue::store::QueueStore::Key source) {
  loop_.assert_home();
  return {begin(keeping_), begin_leaving(source)};
}

std::function<void()> DeadLetters::begin_leaving(queue::store::QueueStore::Key source) {
  return [this, source, number = leaving_[source].begin()] {
    UnderWay& leaving = leaving_[source];
    leaving.end(number);
    if (!leaving.any()) leaving_.erase(source);
  };
}

void DeadLetters::when_moved(std::function<void()> then) {
  loop_.assert_home();
  if (!any_moving()) return then();
  // A letter that no queue takes begins a second move, by the DiscardKeeper, as its first one ends.
  holding_.when_ended([this, last = std::move(then)] {
    moving_.when_ended(
        [this, last] { keeping_.when_ended([this, last] { moving_.when_ended(last); }); });
  });
}

void DeadLetters::when_gone(queue::store::QueueStore::Key source, std::function<void()> then) {
  loop_.assert_home();
  holding_.when_ended([this, source, last = std::move(then)] {
    const auto at = leaving_.find(source);
    if (at == leaving_.end()) return last();
    at->second.when_ended(last);
  });
}

void DeadLetters::publish_across_loops(const Letter& letter, JointLetter joint,
                                       const std::vector<QueueId>& targets) {
  joint.source = letter.source;
  joint.dead = letter.effect;
  joint.durable = begin_leaving(letter.source);
  dead_letter_jointly(loop_, joint, targets);
}

bool DeadLetters::Route::leads_to(const QueueHost& host) const {
  return !history.is_cycle(host.identity().name);
}

Routed DeadLetters::find_targets(const Letter& letter, const VhostView& vhost,
                                 exchange::RouteRequest request) {
  // Thousands of letters can die at once, and they are all routed in this turn. So after much work,
  // the next ones only get a small part of the limit, and wait if that is too little.
  constexpr MonotonicMs kCautiousMs = 500;
  const bool cautious = loop_.now() < cautious_until_ && letter.attempts == 0;
  if (cautious) request.work_max /= 500;
  const MessageSource source =
      letter.delayed ? MessageSource::kDelayEnded : MessageSource::kDeadLetter;
  Routed routed = route_message(loop_, vhost, source, request, &targets_);
  if (std::exchange(worked_at_, loop_.now()) != loop_.now()) rule_work_ = 0;
  rule_work_ += routed.rule_work;
  if (!cautious && rule_work_ > config::rule::kMessageWorkMax) {
    cautious_until_ = loop_.clock().now_ms() + kCautiousMs;
  }
  // A letter whose move has begun cannot go back to its queue.
  if (letter.attempts > 0) routed.too_costly = false;
  if (routed.too_costly) postpone(letter, cautious ? 0 : routed.routes_version);
  return routed;
}

void DeadLetters::postpone(const Letter& letter, std::uint64_t routes) {
  QueueHost* source = queues_of(loop_).find(letter.queue_id);
  // Without a seq it was never in the queue: reject-publish-dlx has refused it, with a nack.
  if (source != nullptr && letter.effect.seq != MessageSeq()) {
    source->postpone_dead_letter(letter.effect, routes);
  } else {
    settle(letter);
  }
}

std::optional<DeadLetters::Route> DeadLetters::find_route(const Letter& letter, bool probe) {
  const auto vhost = routes_of(loop_).find(letter.vhost);
  if (vhost == nullptr || !vhost->routes->find_exchange(letter.exchange)) return std::nullopt;
  const queue::Message& dead = *letter.effect.message;
  queue::MessageEditor properties(dead);
  DeathHistory history = DeathHistory::after(properties, {.queue = letter.queue,
                                                          .reason = letter.effect.reason,
                                                          .exchange = dead.exchange(),
                                                          .routing_key = dead.routing_key(),
                                                          .seconds = loop_.wall_ms() / 1000,
                                                          .keep_cc = !letter.has_routing_key,
                                                          .with_last_time = !dead.trailer().empty(),
                                                          .own_deaths = dead.own_deaths(),
                                                          .failures = letter.failures});
  properties.headers = protocol::FieldTable(history.headers());
  const auto slip_headers = exchange::keep_slip_destination(
      *vhost->routes, {dead.exchange(), dead.routing_key(), {}, *properties.headers}, letter.key(),
      letter.effect.reason == queue::DeadLetterReason::kExpired);
  if (slip_headers) properties.headers = protocol::FieldTable(*slip_headers);
  properties.expiration.reset();
  const std::vector<std::string_view> extra = history.cc_keys();
  std::string encoded = properties.encode();
  exchange::RouteRequest request{letter.exchange, letter.key(), extra, *properties.headers,
                                 encoded,         dead.body(),  false, probe};
  request.trailer = dead.trailer();
  request.own_deaths = history.own_deaths();
  Routed routed = find_targets(letter, *vhost, request);
  Route route{std::move(history), std::move(encoded), targets_, std::move(routed)};
  if (probe) {
    route.events = routes_of(loop_).router().events();
    route.routes = vhost->routes;
  }
  return route;
}

queue::MessageRef DeadLetters::copy(const Letter& letter, const Route& route) {
  queue::MessageRef message =
      rebuilt(*letter.effect.message, {.exchange = letter.exchange,
                                       .routing_key = letter.key(),
                                       .properties = route.properties,
                                       .expiration_ms = -1,
                                       .own_deaths = route.history.own_deaths()});
  route.routed.update_slip(&message);
  name_responder(letter.queue, &message);
  return message;
}

bool DeadLetters::has_remote(const std::vector<QueueId>& targets) const {
  return std::any_of(targets.begin(), targets.end(),
                     [this](const QueueId& id) { return id.loop != loop_.index(); });
}

bool DeadLetters::publish(const Letter& letter) {
  if (letter.admitted_to) {
    targets_.assign(1, *letter.admitted_to);
    publish_once(letter, letter.effect.message, {}, nullptr);
    return true;
  }
  if (letter.delayed) return publish_delayed(letter);
  const std::optional<Route> route = find_route(letter, false);
  if (!route) return count_lost(letter, QueueLosses::Cause::kNoExchange);
  if (route->routed.too_costly) return true;
  count_published(letter, *route);
  const queue::MessageRef message = copy(letter, *route);
  route->routed.remember(message);
  publish_once(letter, message, route->routed,
               [route = *route](const QueueHost& host) { return route.leads_to(host); });
  return true;
}

bool DeadLetters::publish_delayed(const Letter& letter) {
  const auto vhost = routes_of(loop_).find(letter.vhost);
  if (vhost == nullptr || !vhost->routes->find_exchange(letter.exchange))
    return count_lost(letter, QueueLosses::Cause::kNoExchange);
  Resumed resumed = resume(*letter.effect.message);
  const std::vector<std::string_view> extra(resumed.extra_keys.begin(), resumed.extra_keys.end());
  exchange::RouteRequest request{letter.exchange,
                                 resumed.message->routing_key(),
                                 extra,
                                 protocol::FieldTable(resumed.headers),
                                 resumed.message->properties(),
                                 resumed.message->body()};
  request.trailer = resumed.message->trailer();
  request.own_deaths = resumed.message->own_deaths();
  const Routed routed = find_targets(letter, *vhost, request);
  if (routed.too_costly) return true;
  routed.update_slip(&resumed.message);
  routed.remember(resumed.message);
  publish_once(letter, resumed.message, routed, nullptr);
  return true;
}

void DeadLetters::publish_here(const Letter& letter, const queue::MessageRef& message,
                               const std::vector<QueueId>& targets,
                               const std::function<bool(const QueueHost&)>& takes) {
  LetterOutcome outcome;
  for (const QueueId& id : targets) {
    QueueHost* host = queues_of(loop_).find(id);
    if (host == nullptr) continue;
    if (takes(*host)) {
      outcome.note(*host, host->publish(message));
    } else {
      outcome.cycle = true;
    }
  }
  // The letter is not stored in its old queue, so there is nothing to settle.
  count_outcome(letter, outcome, /*taken=*/true);
}

void DeadLetters::publish_once(const Letter& letter, const queue::MessageRef& message,
                               const Routed& routed,
                               const std::function<bool(const QueueHost&)>& takes) {
  const std::vector<QueueId> targets = targets_;
  if (targets.empty()) {
    if (count_unrouted(letter, routed)) return;
  } else if (letter.effect.appended || letter.delayed || routed.claims || has_remote(targets)) {
    JointLetter joint;
    joint.message = message;
    joint.takes = takes;
    joint.claims = routed.claims;
    if (letter.delayed) joint.when_full = letter.admitted_to ? WhenFull::kEnter : WhenFull::kWait;
    joint.answered = [this, letter](const LetterOutcome& outcome, bool taken) {
      return count_outcome(letter, outcome, taken);
    };
    joint.moved = begin_recording();
    return publish_across_loops(letter, std::move(joint), targets);
  }
  // The letter goes nowhere, or is not stored where it was.
  queue::store::QueueStore& store = store_of(loop_);
  const queue::store::OpenRecord record(store, message);
  if (!targets.empty()) publish_here(letter, message, targets, takes);
  if (letter.effect.appended) store.settle_with_record(letter.source, letter.effect);
}

}  // namespace leveret::server
