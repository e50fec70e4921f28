#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "queue/effects.h"
#include "queue/entry.h"
#include "queue/memory/memory_claim.h"

namespace leveret::queue {

// Dead letters that a queue keeps until they can be delivered (strategy at-least-once, or rules
// that are too costly), and when
// each is tried again. They count toward the queue's limits. Letters that wait can be offloaded.
class KeptDeadLetters {
 public:
  struct Letter {
    Entry entry;
    DeadLetterReason reason;
    bool waits = false;  // no kDeadLetter of it is under way
    // The version of the routes under which its rules were too costly; 0: none.
    std::uint64_t too_costly_under = 0;
    // The letter has its own record in the journal, so after a restart its body is no longer
    // shared.
    std::unique_ptr<MemoryClaim> restart_memory = nullptr;

    // Writes the death into the entry, for the store. False: it stood there already.
    bool note_death();
  };

  // Whether this kDeadLetter is a further attempt for a stored letter.
  static bool is_stored_retry(const Effect& dead);
  // The reason that Letter::note_death() has written into this count; empty: it has not.
  static std::optional<DeadLetterReason> reason_in(std::uint32_t delivery_count);
  // Adds the letter's first kDeadLetter effect.
  void keep(const Entry& entry, DeadLetterReason reason, Effects* effects);
  // For a letter whose kDeadLetter effect is already under way.
  void adopt(const Entry& entry, DeadLetterReason reason);
  // True: the stored entry was dead already, and is kept here.
  bool restore(const Entry& entry, MonotonicMs now);
  // Null: no kDeadLetter with that seq is under way.
  Letter* find_under_way(MessageSeq seq);
  // The letter could not be delivered, and waits for retry().
  void postpone(Letter& letter, MonotonicMs now);
  // The letter has left. Empty: it is not here.
  std::optional<Entry> take(MessageSeq seq, MonotonicMs now);
  // Adds kDeadLetter effects for waiting letters if retry_at() has come.
  void retry(MonotonicMs now, Effects* effects);
  void retry_at_once(MonotonicMs now, Effects* effects);
  MonotonicMs retry_at() const { return retry_at_; }

  // An offloaded letter still counts here, and waits.
  void offload(MessageSeq seq);
  void restore_offloaded(std::uint64_t body_size, MonotonicMs now);
  void reload(const Entry& entry, DeadLetterReason reason);
  void forget_offloaded(std::uint64_t body_size);

  // Those in memory.
  const std::map<std::uint64_t, Letter>& by_seq() const { return letters_; }
  std::uint64_t body_bytes_in_memory() const { return body_bytes_ - offloaded_bytes_; }
  std::size_t size() const { return letters_.size() + offloaded_; }
  std::uint64_t body_bytes() const { return body_bytes_; }
  // Calls visit(Letter&) for each in memory that waits.
  template <typename Visit>
  void for_each_waiting(const Visit& visit) {
    for (auto& [seq, letter] : letters_) {
      if (letter.waits) visit(letter);
    }
  }
  // Calls visit(Entry&) for each in memory.
  template <typename Visit>
  void for_each(Visit&& visit) {
    for (auto& [seq, letter] : letters_) visit(letter.entry);
  }

 private:
  static void announce(const Letter& dead, Effects* effects);

  std::map<std::uint64_t, Letter> letters_;  // by seq
  std::uint64_t body_bytes_ = 0;
  std::uint64_t waiting_ = 0;
  std::uint64_t offloaded_ = 0;
  std::uint64_t offloaded_bytes_ = 0;
  std::uint64_t retry_from_ = 0;  // the seq that is next
  MonotonicMs retry_at_ = kNever;
};

}  // namespace leveret::queue
