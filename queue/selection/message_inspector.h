#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "queue/entry.h"
#include "queue/selection/message_groups.h"
#include "queue/selection/selector.h"

namespace leveret::queue {

// Reads the group keys of messages, and tests them against rules, within the loop's time for that.
// It remembers the fields of the last message by its seq, until forget().
class MessageInspector {
 public:
  // `reader` may be null if there are neither rules nor groups. has_time() sets `out_of_time`.
  MessageInspector(FieldReader* reader, bool& out_of_time)
      : reader_(reader), out_of_time_(out_of_time) {}

  void group_by(std::shared_ptr<const config::rule::Field> field) {
    group_field_ = std::move(field);
  }
  bool has_groups() const { return group_field_ != nullptr; }
  void forget() { fields_ = nullptr; }
  // With a `delivery_count` of 0, the headers are those that were published.
  config::rule::FieldSource& fields_of(const Entry& entry, std::uint32_t delivery_count);
  config::rule::Value group_value(const Entry& entry);
  std::optional<GroupKey> key_of(const Entry& entry);
  bool matches(const Selector& selector, const Entry& entry);
  // How often a rule has exceeded the work limit.
  std::uint64_t too_costly() const { return too_costly_; }
  // How often a rule could not read a message, and the last cause.
  std::uint64_t unread() const { return unread_; }
  config::rule::ReadProblem read_problem() const { return read_problem_; }
  void spend(std::uint64_t units) const {
    if (reader_ != nullptr) reader_->spend(units);
  }
  bool has_time() {
    if (reader_ == nullptr || reader_->has_time()) return true;
    out_of_time_ = true;
    return false;
  }

 private:
  FieldReader* const reader_;
  bool& out_of_time_;
  std::shared_ptr<const config::rule::Field> group_field_;
  config::rule::FieldSource* fields_ = nullptr;  // Of the message `fields_seq_`, or null.
  MessageSeq fields_seq_;
  std::uint32_t fields_delivery_count_ = 0;
  config::rule::ReadProblem read_problem_ = {};
  std::uint64_t unread_ = 0;
  std::uint64_t too_costly_ = 0;
};

}  // namespace leveret::queue
