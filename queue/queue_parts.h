#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "queue/command_types.h"
#include "queue/containers/deduplication.h"
#include "queue/containers/sparse_seq_set.h"
#include "queue/containers/unacked_messages.h"
#include "queue/paging/paged_messages.h"
#include "queue/removal/kept_dead_letters.h"
#include "queue/selection/selection.h"

namespace leveret::queue {

// The containers of one queue. Each message is in `ready`, `unacked` or `dead`, or is offloaded.
// The MessageQueue owns them, and shares them with the classes that README.md lists.
struct QueueParts {
  QueueParts(const QueueOptions& options, MonotonicMs now);
  ~QueueParts();

  // Calls visit(Entry&) for each message that is not only in a page.
  template <typename Visit>
  void for_each_in_memory(const Visit& visit) {
    dead.for_each(visit);
    ready.for_each(visit);
    for (auto& [seq, held] : unacked) visit(held.entry);
  }
  // Calls visit(const Offloaded&, Entry) in the order of seqs for the offloaded messages that are
  // `wanted`, until it returns false. Blocks while it reads their pages. Returns false if some
  // could not be read.
  bool read_offloaded(PageReader* reader,
                      const std::function<bool(std::uint64_t, const Offloaded&)>& wanted,
                      const std::function<bool(const Offloaded&, Entry)>& visit) const;
  // A delivery that is not settled, in memory or offloaded.
  struct Delivery {
    ConsumerId consumer;
    std::uint64_t body_size = 0;
    bool appended = false;
  };
  std::optional<Delivery> find_delivery(MessageSeq seq) const;
  // With those of HeldDeaths.
  OffloadedMessages::Totals all_unacked() const {
    const auto offloaded =
        paged.offloaded() ? paged.offloaded()->unacked() : OffloadedMessages::Totals();
    return {unacked.size() + offloaded.count, unacked.body_bytes() + offloaded.body_bytes};
  }
  bool exceeds_limits() const;
  // Null: the level is empty, or ask again after page_loaded(). Valid until the next command.
  const Entry* load_oldest(std::size_t level, Effects* effects);
  bool needs_selection() const;
  void start_selection(MonotonicMs now);
  // Sorted by seq. Empty unless the queue has groups.
  Selection::Unacked unacked_in_groups();
  // Of what is in memory; the PageSurvey adds the rest.
  void apply_deduplication();
  // REQUIRES: no message is ready.
  void use_implicit_priorities(bool implicit);
  // A page holds the messages of one priority level, and sorting a backlog again would mean
  // rewriting it. So this applies the setting only to a queue without messages and pages.
  void review_priorities();

  config::QueueSettings settings;
  ReadyList ready;
  SparseSeqSet unwritten;  // ready ones that nobody may have yet
  ConsumerSet consumers;
  UnackedMessages unacked{consumers};
  KeptDeadLetters dead;
  Deadlines deadlines;
  DeliveryMark mark;
  PagedMessages paged;
  std::unique_ptr<Deduplication> deduplication;  // null: duplicates are welcome
  FieldReader* const field_reader;
  Budget& budget;
  // Null while messages are simply taken from the front. It stays until the queue has been empty,
  // because it leaves the ready list out of order.
  std::unique_ptr<Selection> selection;
  std::unique_ptr<CountedMap<std::uint8_t>> unlimited_returns;  // by seq; null if empty
  // A consumer would have all that is ready, but may not yet, for the store's sake or a hold.
  // Until then it is neither too much nor expired.
  bool held_back = false;
  // The ready messages may exceed the limits by this much; see LengthLimits::use_reservation().
  Reservation tolerated;
  std::uint64_t last_seq = 0;
  MonotonicMs last_used = 0;
};

}  // namespace leveret::queue
