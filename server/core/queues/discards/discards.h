#pragma once

#include <optional>
#include <string_view>

#include "config/model/arguments.h"
#include "protocol/base/ids.h"
#include "queue/effects.h"
#include "server/core/counters/flow_counts.h"
#include "server/core/queues/discards/discarded_message.h"

// The exit for messages that leave the broker unconsumed. Each is counted once, in the DiscardTally
// of a queue or an exchange. That takes no lock and logs nothing. The tallies reach the
// LossRegister when statistics are collected, which is every five seconds or sooner.
//
// A queue's core counts what it drops itself. A front end that drops an unacked delivery settles it
// with SettleKind::kUndeliverable or kUnwanted.
//
// This file also decides which of those messages the DiscardKeeper gets.
namespace leveret::server {

class Loop;
class QueueHost;
struct QueueIdentity;
struct VhostView;

// Call it on the queue's loop. It marks as intended what the queue's settings or policy intend.
void discard(QueueHost& queue, Discard what);
// The queue has refused a message whose publisher gets no nack.
void discard_refused(Loop& loop, QueueHost& queue, const queue::MessageRef& message);
// For a message that no queue has. Call it on the loop that owns `vhost`.
void discard(const VhostView& vhost, std::string_view exchange, const Discard& what);
// For a delivery without an ack that its client must not get. Call it on any loop with queues, also
// in the middle of a queue's command.
void discard_delivery(Loop& loop, const QueueId& queue, const Discard& what);
// For what was on its way to such a consumer when it left, and has no queue to return to.
inline constexpr Discard kConsumerHasLeft{
    .because = "a consumer that does not use acks left before they were sent",
    .can_be_kept = false};
inline constexpr std::string_view kForcedOutUnsent =
    "a client that does not use acks had stopped reading, and was disconnected";
// At a stop: counts the messages that the queue has not stored.
void discard_transient(QueueHost& queue);

struct LostDeadLetter {
  QueueId source;  // the queue in which the message has died, which may be deleted by now
  std::string_view vhost;
  QueueLosses::Cause cause;
  std::string_view exchange;
  std::string_view routing_key;
  std::string_view because = {};  // replaces the usual text of the cause
};
// Call it on the source's loop. Returns a label without a queue if the letter is to be kept.
std::optional<DiscardLabel> discard(Loop& loop, const LostDeadLetter& letter);

// Whether a queue with these properties is plainly meant to drop such messages.
bool is_intended(const QueueIdentity& queue, const config::QueueSettings& settings,
                 const Discard& what);

// Whether the configuration asks to keep discarded messages.
bool is_keeping(const Loop& loop);
// What is then kept of such a queue. That is more than its losses: a purge, a message's own
// expiration or a very low limit is deliberate, but may still be a mistake.
config::DiscardReasons kept_reasons(const QueueIdentity& queue,
                                    const config::QueueSettings& settings);
// For a message that no queue has.
bool is_kept_at(const Loop& loop, const VhostView& vhost, std::string_view exchange,
                const Discard& what);
DiscardLabel label_of(const QueueHost& queue, const Discard& what);
// Carries out a kDiscard of the queue.
void keep_dropped(Loop& loop, const QueueHost& queue, const queue::Effect& effect);

}  // namespace leveret::server
