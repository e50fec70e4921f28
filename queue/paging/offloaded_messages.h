#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "queue/amendment.h"
#include "queue/containers/ready_list.h"
#include "queue/containers/seq_blocks.h"
#include "queue/settlement.h"

namespace leveret::queue {

struct PageTable;

// What a queue keeps of a message whose body is only in a stored page, although that page is not in
// the ready list.
struct Offloaded {
  enum class State : std::uint8_t {
    kUnacked,
    kSettling,  // It is settled when its page has been read, and counts as unacked until then.
    kDying,     // HeldDeaths has it.
    kReady,     // It has come back, and is read when its turn comes.
    kDead,      // KeptDeadLetters has it.
  };

  bool is_unacked() const { return state == State::kUnacked || state == State::kSettling; }

  // kUnacked: its ConsumerId. kSettling and kDying: the number of its PendingSettlement, or 0.
  // kDead: its DeadLetterReason.
  std::uint64_t detail = 0;
  PageNumber page = 0;
  std::uint32_t body_size = 0;
  std::uint32_t delivery_count = 0;
  std::uint16_t plain_returns = 0;
  State state = State::kUnacked;
  bool redelivered : 1 = false;
  bool was_delivered : 1 = false;  // A retry time in its stored copy is over.
};

// What an unacked message takes in memory without its body, in its queue and in its channel.
inline constexpr std::uint64_t kUnackedEntryBytes = 52;

// A settlement that needs the message.
struct PendingSettlement {
  std::optional<ReturnKind> requeue = {};  // empty: the message is dropped, or dies
  std::optional<Amendment> amendment = {};
  MonotonicMs returned_at = 0;  // A retry delay counts from here, and not from the read.
};

// The offloaded messages of one queue. Those in the state kReady count in the ready list and among
// the paged messages, and this class keeps those counts. The page of an offloaded message is
// resident, and its other live messages are in memory.
class OffloadedMessages {
 public:
  using State = Offloaded::State;
  struct Totals {
    std::uint64_t count = 0;
    std::uint64_t body_bytes = 0;
  };

  OffloadedMessages(PageTable& table, ReadyList& ready) : table_(table), ready_(ready) {}

  // Null: the message is not offloaded. Valid until the next add() or take().
  const Offloaded* find(std::uint64_t seq) { return by_seq_.find(seq); }
  // `expires_at` matters for kReady. Empty: it is known only when the page has been read.
  void add(std::uint64_t seq, const Offloaded& message, std::optional<MonotonicMs> expires_at = {});
  // REQUIRES, for both: the message is offloaded.
  void replace(std::uint64_t seq, const Offloaded& message);
  Offloaded take(std::uint64_t seq);

  // These return the lowest such seq that is at least `from`, or kEverything.
  std::uint64_t first(std::uint64_t from) const { return by_seq_.first_from(from); }
  std::uint64_t first_ready(std::size_t level, std::uint64_t from) const {
    return level < levels_.size() ? levels_[level].ready.first_from(from) : kEverything;
  }
  std::uint64_t first_settling() const { return settling_.first_from(0); }
  std::uint64_t first_dead(std::uint64_t from) const { return dead_.first_from(from); }
  // No message of the level that is ready, or may become so, has a higher seq.
  std::uint64_t last_of(std::size_t level) const {
    return level < levels_.size() ? levels_[level].last : 0;
  }
  // Lowers last_of() to the seq of such a message, and returns it. 0: there is none.
  std::uint64_t find_last(std::size_t level);
  // The highest seq of such a message below `end`, or 0. REQUIRES: end > 0.
  std::uint64_t last_before(std::size_t level, std::uint64_t end) const;
  // Calls visit(seq, const Offloaded&) for each, in order. It may take that message.
  template <typename Visit>
  void for_each(const Visit& visit) {
    for (std::uint64_t seq = first(0); seq != kEverything; seq = first(seq + 1))
      visit(seq, Offloaded(*find(seq)));
  }

  const Totals& totals(State state) const { return totals_[static_cast<std::size_t>(state)]; }
  // Those that UnackedMessages would have if they were in memory.
  Totals unacked() const;
  std::uint64_t size() const {
    return unacked().count + totals(State::kReady).count + totals(State::kDead).count;
  }

  // Returns a number for Offloaded::detail. The settlement is kept while a message has that number.
  std::uint64_t add_settlement(PendingSettlement settlement);
  // Whether a message waits for its page in order to be amended.
  bool has_pending_amendments() const { return amendments_ > 0; }
  // Null for the number 0.
  std::shared_ptr<const PendingSettlement> settlement(std::uint64_t number) const;

 private:
  struct Level {
    OrderedSeqs ready;
    std::uint64_t count = 0;  // without dead letters
    std::uint64_t last = 0;
  };
  struct SharedSettlement {
    std::shared_ptr<const PendingSettlement> settlement;
    std::uint64_t messages = 0;
  };

  void enter(std::uint64_t seq, const Offloaded& message, std::optional<MonotonicMs> expires_at);
  void leave(std::uint64_t seq, const Offloaded& message);

  PageTable& table_;
  ReadyList& ready_;
  SeqMap<Offloaded> by_seq_;
  std::vector<Level> levels_;
  OrderedSeqs settling_;
  OrderedSeqs dead_;
  std::array<Totals, static_cast<std::size_t>(State::kDead) + 1> totals_;
  std::map<std::uint64_t, SharedSettlement> settlements_;
  std::uint64_t last_settlement_ = 0;
  std::uint64_t amendments_ = 0;  // the settlements that have one
};

}  // namespace leveret::queue
