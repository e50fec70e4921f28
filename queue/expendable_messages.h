#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "queue/paged_messages.h"
#include "queue/ready_list.h"
#include "queue/selection/scan.h"
#include "queue/selection/selector.h"

namespace leveret::queue {

// Says which messages a full queue drops before it drops or refuses any other. For an MQTT session,
// they are those of QoS 0.
class ExpendableRule {
 public:
  virtual ~ExpendableRule() = default;

  // Prepares the calls of applies_to() that follow in the same command of the queue. The result
  // changes whenever their answers may have changed. It is empty if they are not known yet.
  virtual std::optional<std::uint64_t> refresh() = 0;
  // Adds its cost to *work, in the units of FieldReader.
  virtual bool applies_to(const Entry& entry, std::uint64_t* work) const = 0;
};

// Finds the oldest expendable message of a queue. It tests each message once while the rule stays
// the same, and keeps nothing per message. Lifetime: a member of its MessageQueue.
class ExpendableMessages {
 public:
  ExpendableMessages(std::unique_ptr<ExpendableRule> rule, const ReadyList& ready,
                     const PagedMessages& paged, FieldReader& time)
      : rule_(std::move(rule)), ready_(ready), paged_(paged), time_(time) {}

  struct Found {
    enum class Kind : std::uint8_t { kNone, kMessage, kNeedsPage, kNeedsTime, kNeedsRule };
    Kind kind = Kind::kNone;
    std::size_t level = 0;
    PagedMessages::Located at = {};
  };
  // `last_seq`: that of the queue's newest message.
  Found find(std::uint64_t last_seq);
  // False: the last search has shown that there is none.
  bool may_exist(std::uint64_t last_seq) const { return !scan_.has_seen_all(last_seq); }
  bool includes(const Entry& entry);
  // For an entry that is about to return to the ready list.
  void note_returned(const Entry& entry) {
    scan_.look_again(ready_.level_of(*entry.message), entry.seq.value, ready_.size());
  }

 private:
  const std::unique_ptr<ExpendableRule> rule_;
  const ReadyList& ready_;
  const PagedMessages& paged_;
  FieldReader& time_;
  Scan scan_;
  std::uint64_t revision_ = 0;
};

}  // namespace leveret::queue
