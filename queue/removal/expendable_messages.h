#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "queue/removal/held_deaths.h"

namespace leveret::queue {

// Says which messages a full queue drops before it drops or refuses any other.
class ExpendableRule {
 public:
  virtual ~ExpendableRule() = default;

  // Prepares the calls of applies_to() that follow in the same command of the queue. The result
  // changes whenever their answers may have changed. It is empty if they are not known yet.
  virtual std::optional<std::uint64_t> refresh() = 0;
  // Adds its cost to *work, in the units of FieldReader.
  virtual bool applies_to(const Entry& entry, std::uint64_t* work) const = 0;
};

// Drops the oldest expendable message of a queue. It tests each message once while the rule stays
// the same, and keeps nothing per message.
class ExpendableMessages {
 public:
  ExpendableMessages(std::unique_ptr<ExpendableRule> rule, QueueParts& parts,
                     Departures& departures, HeldDeaths& held)
      : rule_(std::move(rule)), parts_(parts), departures_(departures), held_(held) {}

  // kPending: the search continues in a later call.
  enum class DropResult : std::uint8_t { kDropped, kNoneLeft, kPending };
  DropResult drop_oldest(Effects* effects);
  // Tests new messages while they are in memory.
  void search() { find(); }

  // False: the last search has shown that there is none.
  bool may_exist() const { return !scan_.has_seen_all(parts_.last_seq); }
  bool includes(const Entry& entry);
  // For an entry that is about to return to the ready list.
  void note_returned(std::size_t level, MessageSeq seq) {
    scan_.look_again(level, seq.value, parts_.ready.size());
  }

 private:
  struct Found {
    enum class Kind : std::uint8_t { kNone, kMessage, kNeedsPage, kNeedsTime, kNeedsRule };
    Kind kind = Kind::kNone;
    std::size_t level = 0;
    PagedMessages::Located at = {};
  };

  Found find();
  void remove(const Entry& entry, Effects* effects);

  const std::unique_ptr<ExpendableRule> rule_;
  QueueParts& parts_;
  Departures& departures_;
  HeldDeaths& held_;
  Scan scan_;
  std::uint64_t revision_ = 0;
};

}  // namespace leveret::queue
