#include "queue/selection/message_inspector.h"

#include "config/rule/evaluate.h"

namespace leveret::queue {

config::rule::FieldSource& MessageInspector::fields_of(const Entry& entry,
                                                       std::uint32_t delivery_count) {
  constexpr std::uint64_t kOpenWork = 32;
  // An exceeded budget may have left the body half parsed.
  if (fields_ == nullptr || fields_seq_ != entry.seq || fields_delivery_count_ != delivery_count ||
      fields_->budget().exceeded()) {
    fields_ = delivery_count == 0 ? &reader_->open(*entry.message)
                                  : &reader_->open_returned(*entry.message, delivery_count);
    fields_delivery_count_ = delivery_count;
    fields_seq_ = entry.seq;
    spend(kOpenWork);
  }
  // Each consumer has a budget of its own, so that one costly rule does not affect the others.
  fields_->budget() = config::rule::WorkBudget();
  return *fields_;
}

config::rule::Value MessageInspector::group_value(const Entry& entry) {
  // A message must keep its group when it is returned, so the delivery count is left out.
  config::rule::FieldSource& fields = fields_of(entry, 0);
  const config::rule::Value value = fields.get(*group_field_);
  spend(fields.budget().spent());
  if (value.kind != config::rule::Value::Kind::kNull) return value;
  return reader_->read_large_body(*entry.message, *group_field_);
}

std::optional<GroupKey> MessageInspector::key_of(const Entry& entry) {
  return group_key(group_value(entry));
}

bool MessageInspector::matches(const Selector& selector, const Entry& entry) {
  config::rule::FieldSource& fields = fields_of(entry, entry.delivery_count);
  const auto [holds, problem] = config::rule::apply_rule(*selector.rule, fields);
  if (problem != config::rule::ReadProblem::kNone) [[unlikely]] {
    ++unread_;
    read_problem_ = problem;
  }
  spend(fields.budget().spent());
  if (!fields.budget().exceeded()) return holds;
  ++too_costly_;
  return false;
}

}  // namespace leveret::queue
