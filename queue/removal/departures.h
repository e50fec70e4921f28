#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "queue/queue_counts.h"
#include "queue/queue_parts.h"
#include "queue/removal/discard.h"

namespace leveret::queue {

// The ways out of a queue. Each message leaves through acknowledge(), dead_letter() or drop(),
// which keep the balance. The caller has taken the entry out of its container.
class Departures {
 public:
  explicit Departures(QueueParts& parts) : parts_(parts) {}

  void acknowledge(const Entry& entry, Effects* effects) {
    ++balance_.acknowledged;
    forget(entry, std::nullopt, effects);
  }
  // Drops the message if there is no dead-letter exchange. HeldDeaths asks for room first.
  void dead_letter(const Entry& entry, DeadLetterReason reason, Effects* effects);
  void drop(const Entry& entry, const Discard& why, Effects* effects);
  // What those three share. It leaves the balance to the caller.
  void forget(const Entry& entry, std::optional<DeadLetterReason> reason, Effects* effects);
  // A message that is dropped for one of these reasons comes as kDiscard instead of kSettle. That
  // does not apply to Purge::drop_all() and Purge::drop_pages().
  void set_kept_reasons(config::DiscardReasons reasons) { kept_reasons_ = reasons; }
  bool keeps(DiscardReason reason) const { return kept_reasons_[index_of(reason)]; }

  // Of a kDeadLetter with `kept`: it is where it should be with the record that the caller writes
  // next. Returns the kSettle that belongs into that record; empty: the queue has it no more.
  std::optional<Effect> dead_letter_moved(MessageSeq seq, MonotonicMs now, Effects* effects);
  // It could not be delivered. It stays, also through a restart, and there will be another
  // kDeadLetter for it, unless the settings do not want that any more.
  void dead_letter_failed(MessageSeq seq, MonotonicMs now, Effects* effects);
  // Of any kDeadLetter that has a seq: the rules of its route are too costly, so nobody knows where
  // it belongs. It stays as a kept letter, whatever the settings say. `routes`: the version of the
  // routes that need not be tried again; 0: none.
  void postpone_dead_letter(const Effect& dead, std::uint64_t routes, MonotonicMs now,
                            Effects* effects);
  // What that was last given for a kept letter that is under way; 0: nothing.
  std::uint64_t too_costly_under(MessageSeq seq);

  // For messages that have no entry in memory.
  void count_discard(const Discard& discard);
  // Corrects the balance for messages that were delivered without an ack, and then dropped.
  void count_as_discarded(std::uint64_t messages) {
    balance_.acknowledged -= messages;
    balance_.discarded += messages;
  }
  void count_taken_back() { --balance_.acknowledged; }
  void count_relayed() { ++balance_.acknowledged; }
  // Each seq counts as one message that has entered. This corrects that figure, modulo 2^64.
  void count_entered(std::uint64_t messages) { balance_.entered += messages; }
  QueueBalance balance() const {
    QueueBalance sums = balance_;
    sums.entered += parts_.last_seq;
    return sums;
  }
  // Since the last call.
  Deaths take_deaths() { return std::exchange(deaths_, {}); }
  std::vector<Discard> take_discards() { return std::exchange(discards_, {}); }

 private:
  // Follows the forget() that has added the effects from `first` on.
  static void add_discard_effect(const Entry& entry, DiscardReason reason, std::size_t first,
                                 Effects* effects);

  QueueParts& parts_;
  QueueBalance balance_;
  Deaths deaths_{};
  std::vector<Discard> discards_;
  config::DiscardReasons kept_reasons_;
};

}  // namespace leveret::queue
