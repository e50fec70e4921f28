#include "queue/store/queue_store.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "protocol/base/assert.h"
#include "queue/message_queue.h"
#include "queue/selection/retry_waits.h"

namespace leveret::queue::store {

QueueStore::QueueStore(Parts parts) : parts_(std::move(parts)) {
  begin_turn();
}

QueueStore::~QueueStore() = default;

void QueueStore::begin_turn() {
  journal_file_ = parts_.journal->current_file();
  parts_.store_clock->observe();
  wall_minus_monotonic_ = parts_.store_clock->shift();
}

void QueueStore::count_restored(const RestoredQueue& restored) {
  if (!restored.pages.empty()) queues_.note_pages();
  for (const Entry& entry : restored.entries) {
    queues_.need(entry.journal_file);
  }
}

void QueueStore::append(Key key, const Effect& effect) {
  if (effect.left_file != 0) queues_.unneed(effect.left_file);
  queues_.need(effect.journal_file);
  if (!is_durable(key)) return;
  const MessageTarget target{{key, effect.seq.value}, effect.delivery_count, effect.redelivered};
  MessageRecordInfo info;
  info.published_wall_ms = effect.published_at + wall_minus_monotonic_;
  info.rewritten = effect.rewritten;
  if (effect.rewritten) {
    // A message that dies while it is published has its first record still to come, which would
    // count.
    if (MessageTarget* open = find_in_open_record(target.place)) {
      open->delivery_count = target.delivery_count;
      return;
    }
    if (HeldRecords::Held* held = held_.find(target.place)) {
      // The message must first stand in the journal with its other queues.
      held->again = {target, effect.message, info.published_wall_ms};
      return;
    }
    if (effect.return_only) {
      const Entry published_at_zero{.seq = effect.seq, .message = effect.message};
      const auto retry = effect.message ? read_retry_time(published_at_zero) : std::nullopt;
      return batch_.add_return({target.place, effect.delivery_count, retry});
    }
  }
  if (effect.rewritten || open_records_ == 0) {
    batch_.add_message(info, effect.message, {target}, {});
    return;
  }
  Record& record = *records_[open_records_ - 1];
  record.published_wall_ms = effect.published_at + wall_minus_monotonic_;
  record.targets.push_back(target);
  record.appended = true;
}

MessageTarget* QueueStore::find_in_open_record(const QueueSeq& place) {
  for (std::size_t i = 0; i < open_records_; ++i) {
    std::vector<MessageTarget>& targets = records_[i]->targets;
    const auto at = std::find_if(targets.rbegin(), targets.rend(),
                                 [&](const MessageTarget& it) { return it.place == place; });
    if (at != targets.rend()) return &*at;
  }
  return nullptr;
}

QueueStore::Record* QueueStore::take_from_open_record(const QueueSeq& place) {
  for (std::size_t i = open_records_; i-- > 0;) {
    std::vector<MessageTarget>& targets = records_[i]->targets;
    // A record has one message for each queue. Mostly an old one has just made room for it, and
    // whoever looked at the queues before would do so again for each of them.
    const bool has_other = !targets.empty() && targets.back().place.queue == place.queue &&
                           targets.back().place != place;
    if (has_other) continue;
    if (std::erase_if(targets, [&](const MessageTarget& it) { return it.place == place; }) > 0) {
      return records_[i].get();
    }
  }
  return nullptr;
}

void QueueStore::add_run(StoreId id, std::uint64_t seq, std::uint32_t count,
                         std::vector<SettleRun>* runs) {
  if (!runs->empty()) {
    SettleRun& last = runs->back();
    if (last.first.queue == id && last.first.seq + last.length == seq) {
      last.length += count;
      return;
    }
  }
  runs->push_back({{id, seq}, count});
}

void QueueStore::settle(Key key, const Effect& effect) {
  held_.forget_file({key, effect.seq.value}, effect.journal_file);
  if (!is_durable(key)) return;
  if (effect.count == 1 && take_from_open_record({key, effect.seq.value})) return;
  if (!held_.holds_any()) return add_settle(key, effect.seq.value, effect.count);
  for (std::uint64_t seq = effect.seq.value; seq < effect.seq.value + effect.count; ++seq) {
    if (HeldRecords::Held* held = held_.find({key, seq})) {
      held->settled = true;
    } else {
      add_settle(key, seq, 1);
    }
  }
}

void QueueStore::close_settles() {
  if (settles_.empty()) return;
  batch_.add_settles(settles_);
  settles_.clear();
}

void QueueStore::mark(Key key, const Effect& effect) {
  if (!is_durable(key)) return;
  batch_.add_mark({key, effect.seq.value});
  when_durable([this, key, count = effect.count](bool durable) {
    if (!durable) return;
    queues_.tell(key, [count](MessageQueue& core, Effects*) { core.mark().note_durable(count); });
  });
}

void QueueStore::begin_record() {
  if (open_records_ == records_.size()) records_.push_back(std::make_unique<Record>());
  Record& record = *records_[open_records_++];
  record.targets.clear();
  record.settles.clear();
  record.appended = record.apart = false;
}

bool QueueStore::has_open_record() const {
  return std::any_of(records_.begin(),
                     records_.begin() + static_cast<std::ptrdiff_t>(open_records_),
                     [](const auto& record) { return !record->targets.empty(); });
}

bool QueueStore::end_record(const MessageRef& message) {
  Record& record = *records_[--open_records_];
  if (record.targets.empty()) {
    for (const QueueSeq& settled : record.settles) add_settle(settled.queue, settled.seq, 1);
    return record.appended;
  }
  MessageRecordInfo info;
  info.published_wall_ms = record.published_wall_ms;
  if (record.targets.size() == 1)
    pages_.index().note_record(record.targets.front().place, batch_.bytes());
  batch_.add_message(info, message, record.targets, record.settles);
  return true;
}

void QueueStore::settle_with_record(Key key, const Effect& effect) {
  queues_.unneed(effect.journal_file);
  if (!is_durable(key)) return;
  const QueueSeq place{key, effect.seq.value};
  if (take_from_open_record(place)) return;
  if (open_records_ == 0 || is_held(place)) {
    Effect settled;
    settled.seq = effect.seq;
    return settle(key, settled);
  }
  records_[open_records_ - 1]->settles.push_back(place);
}

void QueueStore::settle_later(Key key, const Effect& effect) {
  // A second move takes over from the first one.
  if (!effect.appended || !is_durable(key) || is_moving({key, effect.seq.value})) return;
  const MessageTarget target{{key, effect.seq.value}, effect.delivery_count, true};
  held_.begin_move({target, effect.message, effect.published_at + wall_minus_monotonic_},
                   effect.journal_file);
}

const std::vector<MessageTarget>& QueueStore::hold_record(bool* apart) {
  Record& record = *records_[--open_records_];
  if (apart != nullptr) *apart = record.apart;
  for (const MessageTarget& target : record.targets) held_.hold(target.place, journal_file_);
  return record.targets;
}

void QueueStore::write_held(const MessageRef& message, const std::vector<MessageTarget>& targets) {
  if (targets.empty()) return;
  MessageRecordInfo info;
  info.published_wall_ms = parts_.clock->now_ms() + wall_minus_monotonic_;
  batch_.add_message(info, message, targets, {});
}

void QueueStore::write_held(const MessageRef& message, const std::vector<MessageTarget>& targets,
                            Key source, const Effect& dead) {
  const QueueSeq place{source, dead.seq.value};
  LEVERET_ASSERT(!is_held(place));
  if (!dead.appended || !is_durable(source) || targets.empty()) {
    write_held(message, targets);
    if (dead.appended) settle(source, dead);
    return;
  }
  held_.forget_file(place, dead.journal_file);
  // It died while it was published: its own record would come behind its settlement. What is left
  // of it is the letter.
  if (Record* record = take_from_open_record(place)) {
    record->apart = true;
    return write_held(message, targets);
  }
  MessageRecordInfo info;
  info.published_wall_ms = parts_.clock->now_ms() + wall_minus_monotonic_;
  batch_.add_message(info, message, targets, {place});
}

void QueueStore::write_commit(const std::vector<HeldMessage>& messages,
                              const std::vector<QueueSeq>& acks) {
  if (messages.empty()) {
    // The settlements of one write are one record.
    for (const QueueSeq& ack : acks) settle_elsewhere(ack.queue, MessageSeq(ack.seq));
    return;
  }
  const std::vector<QueueSeq> none;
  std::vector<MessageTarget> targets;
  MessageRecordInfo info;
  info.published_wall_ms = parts_.clock->now_ms() + wall_minus_monotonic_;
  for (const HeldMessage& held : messages) {
    info.chain = {&held == &messages.front(), &held == &messages.back()};
    targets.assign(held.targets.begin(), held.targets.end());
    batch_.add_message(info, held.message, targets, info.chain->is_last ? acks : none);
  }
}

void QueueStore::release(const std::vector<MessageTarget>& targets) {
  for (const MessageTarget& target : targets) {
    const QueueSeq& place = target.place;
    const auto held = held_.release(place);
    if (!held) continue;
    if (StoredQueue* queue = queues_.find(place.queue)) queue->written(MessageSeq(place.seq));
    if (held->settled) {
      add_settle(place.queue, place.seq, 1);
    } else if (held->again) {
      held->again->add_to(&batch_);
    }
    for (const auto& then : held->then) then();
  }
}

bool QueueStore::when_released(const QueueSeq& place, std::function<void()> then) {
  HeldRecords::Held* held = held_.find(place);
  if (held == nullptr) return false;
  held->then.push_back(std::move(then));
  return true;
}

std::optional<JournalPosition> QueueStore::write_turn() {
  if (failed_) {
    batch_.clear();
    settles_.clear();
    settles_ahead_.clear();
    return std::nullopt;
  }
  if (!settles_ahead_.empty()) {
    batch_.add_settles(settles_ahead_, RecordType::kSettleAhead);
    settles_ahead_.clear();
  }
  close_settles();
  if (!batch_.empty()) {
    const Journal::Appended appended = parts_.journal->append(batch_);
    if (appended.outcome != Journal::Outcome::kWritten) return std::nullopt;
    position_ = appended.position;
    if (pages_.index().note_batch(appended.begin, batch_.bytes()))
      pages_.index().forget_before(std::min(queues_.oldest_needed(), journal_file_));
    batch_.clear();
  } else {
    position_ = parts_.journal->written();
  }
  for (auto& then : waits_of_turn_) waits_.push_back({position_, std::move(then)});
  waits_of_turn_.clear();
  if (pages_.has_pending()) {
    pages_.write_pages(wall_minus_monotonic_, [this] { continue_collecting(); });
  }
  return position_;
}

void QueueStore::when_durable(std::function<void(bool)> then) {
  waits_of_turn_.push_back(std::move(then));
}

void QueueStore::run_durable(JournalPosition durable) {
  while (!waits_.empty() && waits_.front().position <= durable) {
    auto then = std::move(waits_.front().then);
    waits_.pop_front();
    then(true);
  }
}

void QueueStore::fail() {
  if (std::exchange(failed_, true)) return;
  auto waits = std::exchange(waits_, {});
  auto of_turn = std::exchange(waits_of_turn_, {});
  for (Wait& wait : waits) wait.then(false);
  for (auto& then : of_turn) then(false);
}

void QueueStore::continue_collecting() {
  if (!collector_.may_proceed() || pages_.has_pending() || has_pending() || failed_) return;
  collector_.proceed(journal_file_,
                     std::max(parts_.segments->format_limit(), parts_.journal->format()), &batch_);
}

}  // namespace leveret::queue::store
