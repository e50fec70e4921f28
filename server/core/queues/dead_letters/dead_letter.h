#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "exchange/router.h"
#include "protocol/base/ids.h"
#include "queue/effects.h"
#include "queue/message/message.h"
#include "queue/store/queue_store.h"
#include "server/core/counters/flow_counts.h"
#include "server/core/queues/dead_letters/death_history.h"
#include "server/core/queues/publish/ingress.h"
#include "server/core/queues/publish/under_way.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

class Loop;
class QueueHost;
struct JointLetter;
struct LetterOutcome;
struct VhostView;

// Messages that died in queues of this loop, on their way to dead-letter exchanges.
//
// Most go there at most once: without an exchange or a route, or into a queue that refuses them,
// they are lost. Those that their queue keeps (Effect::kept) leave it when all queues that they are
// routed to have room, and with the record that brings them there; else the queue is told to try
// again. Several that are under way between loops at the same time may take a queue past its limit.
// With no exchange, no route, or nothing but cycles they stay, too.
//
// A message whose delay has ended takes the same way, but waits for room; see WaitingQueues.
//
// A letter whose rules exceed the work limit stays in its queue whatever the strategy, and is tried
// again when the routes have changed.
//
// Home loop: its loop's. A dead letter may kill another message (a full target queue), so they are
// worked off one by one from a list, not by recursion.
class DeadLetters {
 public:
  explicit DeadLetters(Loop& loop) : loop_(loop) {}

  // `effect`: a kDeadLetter of that queue.
  void add(const QueueHost& source, const queue::Effect& effect);
  // Publishes what was added. No effect inside itself.
  void run() {
    if (!running_ && !letters_.empty()) publish_all();
  }
  // Calls work(), and publishes the letters that it causes only afterwards.
  template <typename Work>
  void run_after(Work work) {
    const bool was_running = std::exchange(running_, true);
    work();
    running_ = was_running;
    run();
  }
  // Some are on their way to queues of other loops: the records that move them are to come.
  bool any_moving() const { return holding_.any() || moving_.any() || keeping_.any(); }
  // Runs when those that are on their way now have their records in what this loop writes next.
  void when_moved(std::function<void()> then);
  // Runs when all that are on their way out of that queue now are on stable storage elsewhere: it
  // may be forgotten then. Never, if the store fails before.
  void when_gone(queue::store::QueueStore::Key source, std::function<void()> then);
  // Makes the two functions above wait for a move. Returns JointLetter::moved and ::durable for it.
  std::pair<std::function<void()>, std::function<void()>> begin_move(
      queue::store::QueueStore::Key source);

  // The same for rejected messages that their queue still holds. Call the result when they have
  // left.
  std::function<void()> begin_hold() { return begin(holding_); }
  // As when_moved(), but only for the moves whose queues are being asked for places.
  void when_recorded(std::function<void()> then) { moving_.when_ended(std::move(then)); }
  // Makes that wait until the result is called.
  std::function<void()> begin_recording() { return begin(moving_); }

 private:
  struct Letter {
    queue::Effect effect;
    QueueId queue_id;
    int attempts = 0;            // that have found only deleted queues
    std::uint32_t failures = 0;  // see Death
    queue::store::QueueStore::Key source = 0;
    std::string vhost;
    std::string queue;
    std::string exchange;
    std::string routing_key;
    bool has_routing_key = false;
    bool delayed = false;                // not dead at all: its delay is over
    std::optional<QueueId> admitted_to;  // It leaves a waiting queue for this target.

    std::string_view key() const {
      return has_routing_key ? std::string_view(routing_key) : effect.message->routing_key();
    }
  };

  // Where a letter goes, and with which properties.
  struct Route {
    DeathHistory history;
    std::string properties;
    std::vector<QueueId> targets;
    Routed routed;  // if too_costly, see find_targets(); then the rest has no meaning
    // Of a probe, whose events are counted only when the letter is published.
    exchange::RouteEvents events = {};
    exchange::RouteSnapshotRef routes = {};

    bool leads_to(const QueueHost& host) const;
  };
  // What queues say about a letter before they get it.
  struct Answer {
    bool any = false;    // there is one that may have it
    bool full = false;   // there is one that has no room for it
    bool cycle = false;  // there is one that it has died in
  };

  static std::function<void()> begin(UnderWay& stage) {
    return [&stage, number = stage.begin()] { stage.end(number); };
  }
  void publish_all();
  // Fills targets_. If the rules are too costly, the letter has gone back to its queue.
  Routed find_targets(const Letter& letter, const VhostView& vhost, exchange::RouteRequest request);
  void postpone(const Letter& letter, std::uint64_t routes);
  // Empty: there is no such exchange.
  std::optional<Route> find_route(const Letter& letter, bool probe);
  // The message as the queues get it.
  static queue::MessageRef copy(const Letter& letter, const Route& route);
  bool has_remote(const std::vector<QueueId>& targets) const;
  // False: the caller must settle the letter.
  bool publish(const Letter& letter);
  bool publish_delayed(const Letter& letter);
  // Brings the message to its targets_ and takes it out of its queue. `takes`: whether a queue is
  // to have it; empty: all are.
  void publish_once(const Letter& letter, const queue::MessageRef& message, const Routed& routed,
                    const std::function<bool(const QueueHost&)>& takes);
  // For targets on this loop, within an open record.
  void publish_here(const Letter& letter, const queue::MessageRef& message,
                    const std::vector<QueueId>& targets,
                    const std::function<bool(const QueueHost&)>& takes);
  void settle(const Letter& letter);
  // Counts the letter at its dead-letter exchange, when it is certain that it is published.
  void count_published(const Letter& letter, const Route& route);
  // Counts the letter as lost in the queue where it has died, or a delayed message at its exchange.
  // These three return true if the DiscardKeeper will settle the letter, which it never does for
  // one that another queue has `taken`.
  bool count_lost(const Letter& letter, QueueLosses::Cause cause, bool taken = false,
                  std::string_view because = {});
  bool count_unrouted(const Letter& letter, const Routed& routed);
  // Counts one loss if any of the letter's queues has not got it.
  bool count_outcome(const Letter& letter, const LetterOutcome& outcome, bool taken);

  // Letters that their queues keep.
  void publish_kept(const Letter& letter);
  void publish_postponed_delayed(Letter letter, QueueHost& source);
  static Answer look_for_room(Loop& home, const Letter& letter, const Route& route);
  void publish_kept_here(const Letter& letter, const Route& route);
  void ask_for_room(const Letter& letter, const Route& route);
  void publish_kept_jointly(const Letter& letter, const Route& route, std::uint64_t number);
  // Does not find the queue if it has been deleted.
  void fail(const Letter& letter, bool is_cycle = false);
  std::function<void()> begin_leaving(queue::store::QueueStore::Key source);
  // Has one record move the letter, on whichever loops its targets live.
  void publish_across_loops(const Letter& letter, JointLetter joint,
                            const std::vector<QueueId>& targets);

  Loop& loop_;
  std::deque<Letter> letters_;
  std::vector<QueueId> targets_;
  bool running_ = false;
  // See find_targets().
  MonotonicMs cautious_until_ = 0;
  MonotonicMs worked_at_ = 0;
  std::uint64_t rule_work_ = 0;                                          // in the turn of that time
  UnderWay holding_;                                                     // see begin_hold()
  UnderWay keeping_;                                                     // see begin_move()
  UnderWay moving_;                                                      // until written
  std::unordered_map<queue::store::QueueStore::Key, UnderWay> leaving_;  // until durable
};

}  // namespace leveret::server
