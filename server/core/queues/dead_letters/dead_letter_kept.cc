#include <memory>
#include <set>
#include <utility>

#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/dead_letters/dead_letter.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/joint_publish.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/loop/loop.h"

// Dead letters that stay in their queue until they can be delivered.
namespace leveret::server {

void DeadLetters::fail(const Letter& letter, bool is_cycle) {
  QueueHost* source = queues_of(loop_).find(letter.queue_id);
  if (source != nullptr) source->dead_letter_failed(letter.effect.seq, is_cycle);
}

DeadLetters::Answer DeadLetters::look_for_room(Loop& home, const Letter& letter,
                                               const Route& route) {
  Answer answer;
  for (const QueueId& id : route.targets) {
    const QueueHost* host = id.loop == home.index() ? queues_of(home).find(id) : nullptr;
    if (host == nullptr) continue;
    if (!route.leads_to(*host)) {
      answer.cycle = true;
      continue;
    }
    answer.any = true;
    answer.full |= host->would_refuse(*letter.effect.message);
  }
  return answer;
}

void DeadLetters::publish_kept(const Letter& letter) {
  QueueHost* source = queues_of(loop_).find(letter.queue_id);
  // The queue may have been deleted since.
  if (source == nullptr) return;
  // Without an exchange the letter would go to the default exchange, and perhaps back to where it
  // was rejected.
  if (!source->settings().dead_letter_exchange) return fail(letter);
  const auto vhost = routes_of(loop_).find(letter.vhost);
  const std::uint64_t tried = source->core().departures().too_costly_under(letter.effect.seq);
  if (tried != 0 && vhost != nullptr && vhost->routes->version() == tried) {
    return postpone(letter, tried);
  }
  // The queue has asked for disk space only before the first attempt.
  if (queue::KeptDeadLetters::is_stored_retry(letter.effect) &&
      queues_of(loop_).budget().claim_dead_letter(*letter.effect.message, letter.effect.reason) !=
          queue::Room::kYes)
    return postpone(letter, 0);
  if (letter.delayed) return publish_postponed_delayed(letter, *source);
  // The route is a probe: the letter may be tried again, and must not be its own duplicate then.
  const std::optional<Route> route = find_route(letter, true);
  if (!route) return fail(letter);
  if (route->routed.too_costly) return;
  const bool stored = source->core().stores(*letter.effect.message);
  if (stored || has_remote(route->targets)) return ask_for_room(letter, *route);
  const Answer answer = look_for_room(loop_, letter, *route);
  if (!answer.any || answer.full) return fail(letter, answer.cycle && !answer.any);
  publish_kept_here(letter, *route);
}

// The queue lets go of the message, which then takes the way of one whose delay has just ended.
void DeadLetters::publish_postponed_delayed(Letter letter, QueueHost& source) {
  const std::optional<queue::Effect> taken = source.dead_letter_moved(letter.effect.seq);
  if (!taken) return;
  letter.effect.kept = false;
  letter.effect.appended = taken->appended;
  letter.effect.journal_file = taken->journal_file;
  if (!publish(letter)) settle(letter);
}

// For a letter that its queue has not stored.
void DeadLetters::publish_kept_here(const Letter& letter, const Route& route) {
  const queue::MessageRef message = copy(letter, route);
  route.routed.remember(message);
  count_published(letter, route);
  queue::store::QueueStore& store = store_of(loop_);
  const queue::store::OpenRecord record(store, message);
  publish_here(letter, message, route.targets,
               [&route](const QueueHost& host) { return route.leads_to(host); });
  const auto moved = queues_of(loop_).find(letter.queue_id)->dead_letter_moved(letter.effect.seq);
  // The previous leader of a cluster may have stored it.
  if (moved && moved->appended) store.settle_with_record(letter.source, *moved);
}

void DeadLetters::ask_for_room(const Letter& letter, const Route& route) {
  struct Asked {
    Letter letter;
    Route route;
    std::size_t loops_left = 0;
    Answer answer;
  };
  std::set<std::uint16_t> loops;
  for (const QueueId& id : route.targets) loops.insert(id.loop);
  if (loops.empty()) return fail(letter);
  const auto asked = std::make_shared<Asked>(Asked{letter, route, loops.size(), {}});
  const auto take = [this, asked, number = moving_.begin()](const Answer& answer) {
    asked->answer.any |= answer.any;
    asked->answer.full |= answer.full;
    asked->answer.cycle |= answer.cycle;
    if (--asked->loops_left > 0) return;
    if (asked->answer.any && !asked->answer.full) {
      return publish_kept_jointly(asked->letter, asked->route, number);
    }
    // The queue records the letter as dead before anybody who waits for it is told.
    fail(asked->letter, asked->answer.cycle && !asked->answer.any);
    moving_.end(number);
  };
  for (const std::uint16_t index : loops) {
    if (index == loop_.index()) {
      take(look_for_room(loop_, letter, route));
      continue;
    }
    const auto question = [asked](Loop& home, const Reply<Answer>& reply) {
      reply(home, look_for_room(home, asked->letter, asked->route));
    };
    ask<Answer>(loop_, index, question, [take](Loop&, const Answer& answer) { take(answer); });
  }
}

void DeadLetters::publish_kept_jointly(const Letter& letter, const Route& route,
                                       std::uint64_t number) {
  JointLetter joint;
  joint.message = copy(letter, route);
  route.routed.remember(joint.message);
  count_published(letter, route);
  joint.takes = [route](const QueueHost& host) { return route.leads_to(host); };
  joint.when_full = WhenFull::kEnter;
  joint.answered = [this, letter](const LetterOutcome& outcome, bool taken) {
    return count_outcome(letter, outcome, taken);
  };
  joint.moved = [this, number] { moving_.end(number); };
  joint.settle_kept = [this, letter](bool taken) -> std::optional<queue::Effect> {
    QueueHost* source = queues_of(loop_).find(letter.queue_id);
    if (source == nullptr) return std::nullopt;
    if (!taken) {
      source->dead_letter_failed(letter.effect.seq);
      return std::nullopt;
    }
    return source->dead_letter_moved(letter.effect.seq);
  };
  publish_across_loops(letter, std::move(joint), route.targets);
}

}  // namespace leveret::server
