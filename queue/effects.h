#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "config/model/discard_reasons.h"
#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/message/message.h"
#include "queue/paging/page.h"

namespace leveret::queue {

enum class DeadLetterReason : std::uint8_t { kRejected, kExpired, kMaxLength, kDeliveryLimit };

// Why such a message is dropped if its queue has no dead-letter exchange.
inline config::DiscardReason discard_reason_of(DeadLetterReason reason) {
  using enum config::DiscardReason;
  constexpr std::array kReasons{kRejected, kExpired, kOverflow, kDeliveryLimit};
  return kReasons[static_cast<std::size_t>(reason)];
}

// Something a queue wants done outside itself. The server carries effects out in order.
struct Effect {
  enum class Kind : std::uint8_t {
    kDeliver,         // message `seq` goes to the consumer with `cookie`
    kAppend,          // the queue stores() `seq`: the store keeps it before a confirm
    kSettle,          // `count` messages from `seq` on, appended earlier, are gone for good
    kDeadLetter,      // `message` left for `reason`; publish it to the dead-letter exchange. If
                      // `appended`, that settles `seq`, in one with the publish. If `kept`, the
                      // message stays in its queue until dead_letter_moved(), which settles it, or
                      // dead_letter_failed()
    kCancelConsumer,  // the queue dropped this consumer (it was deleted)
    kUnused,          // the last consumer of an auto-delete queue left: delete the queue
    kExpired,         // the queue was unused for x-expires: delete it
    kMark,            // the store notes, before a delivery, that messages up to `seq` may have been
                      // delivered; then DeliveryMark::note_durable(count)
    kPageOut,         // write `page`; then page_stored() or page_failed()
    kPageIn,          // read `page`; then page_loaded()
    kPageGone,        // a stored page is not needed any more: see take_gone_pages()
    kDiscard,  // `message` was dropped for `discarded`. If `appended`, the owner settles `seq`
  };
  Kind kind = Kind::kDeliver;
  // kAppend: it may have been delivered when only this, and not the mark, has become durable.
  bool redelivered = false;
  bool no_ack = false;
  bool appended = false;   // kDeliver, kDeadLetter: the store has it
  bool rewritten = false;  // kAppend: it was appended before, this one counts
  bool kept = false;       // kDeadLetter
  // kDeliver: nothing is sent, for the header does not fit the consumer's frames. The message is
  // ready again when that consumer has left, and those behind it go on meanwhile.
  bool withheld = false;
  DeadLetterReason reason = DeadLetterReason::kRejected;
  std::uint32_t delivery_count = 0;
  std::uint32_t count = 1;
  // kAppend: the journal file that the message needs from now on. kSettle, kDeadLetter: the one
  // that it no longer needs. 0: none.
  std::uint32_t journal_file = 0;
  std::uint32_t left_file = 0;  // kAppend: the one that it no longer needs
  PageNumber page = 0;
  // kAppend, rewritten: the store has the message, and needs only its delivery count and retry
  // time. `message` is null if it is offloaded.
  bool return_only = false;
  config::DiscardReason discarded = config::DiscardReason::kUnroutable;
  std::uint16_t plain_returns = 0;  // kDeliver, kDeadLetter; see Entry
  MonotonicMs published_at = 0;     // kDeliver, kAppend, kDeadLetter
  MessageSeq seq;
  ConsumerId consumer;
  void* cookie = nullptr;
  MessageRef message;
};

// For a kDeadLetter. A rejection is one more failure.
inline std::uint32_t failed_deliveries_of(const Effect& dead) {
  // The count of a kept letter may have been replaced by the reason of its death.
  const bool is_known = dead.delivery_count < INT32_MAX / 2;
  return (is_known ? dead.delivery_count - dead.plain_returns : 0) +
         (dead.reason == DeadLetterReason::kRejected ? 1 : 0);
}

// Reused by its owner, so that filling it allocates nothing once warm.
using Effects = std::vector<Effect>;

// A kSettle for a message that needs no journal file. Consecutive seqs share one effect.
inline void add_to_settled_run(std::uint64_t seq, Effects* effects) {
  Effect* last = effects->empty() ? nullptr : &effects->back();
  if (last != nullptr && last->kind == Effect::Kind::kSettle && last->journal_file == 0 &&
      last->seq.value + last->count == seq) {
    ++last->count;
    return;
  }
  Effect& effect = effects->emplace_back();
  effect.kind = Effect::Kind::kSettle;
  effect.seq = MessageSeq(seq);
}

// The seq of a delivery from a stream has this bit, then its consumer, then the low bits of its
// offset. No consumer is so far behind that those would not tell.
inline constexpr std::uint64_t kStreamSeq = std::uint64_t{1} << 63;
inline constexpr int kStreamOffsetBits = 40;
// `later`: an offset that is not before it.
inline std::uint64_t stream_offset_of(MessageSeq seq, std::uint64_t later) {
  return later - (later - seq.value) % (1ULL << kStreamOffsetBits);
}

}  // namespace leveret::queue
