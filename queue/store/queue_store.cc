#include "queue/store/queue_store.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <thread>
#include <utility>

#include "protocol/base/assert.h"
#include "queue/store/queue_state.h"

namespace leveret::queue::store {
namespace {

// States of many small queues share a record of about this size.
constexpr std::size_t kStateBytes = 64 * 1024;
// A page that no descriptor is left for is tried again after this long.
constexpr std::chrono::milliseconds kDescriptorRetry{20};
// When the two clocks differ by so much more or less than before, somebody has set the wall clock.
constexpr std::int64_t kClockStepMs = 1000;

}  // namespace

QueueStore::QueueStore(Parts parts)
    : parts_(std::move(parts)), wall_minus_monotonic_(parts_.wall_minus_monotonic) {
  begin_turn();
}

QueueStore::~QueueStore() = default;

void QueueStore::begin_turn() {
  journal_file_ = parts_.journal->current_file();
  const std::int64_t difference = parts_.clock->wall_ms() - parts_.clock->now_ms();
  if (std::abs(difference - wall_minus_monotonic_) > kClockStepMs) {
    wall_minus_monotonic_ = difference;
  }
}

QueueStore::Key QueueStore::attach(StoreId id, StoredQueue& queue) {
  const Key key = id != 0 ? id : (Key{1} << 63 | ++last_transient_);
  queues_[key] = {id, &queue};
  return key;
}

void QueueStore::count_restored(const RestoredQueue& restored) {
  for (const Entry& entry : restored.entries) {
    if (entry.journal_file != 0) ++needed_[entry.journal_file];
  }
}

void QueueStore::detach(Key key) {
  queues_.erase(key);
}

StoredQueue* QueueStore::find(Key key) {
  const auto at = queues_.find(key);
  return at == queues_.end() ? nullptr : at->second.owner;
}

void QueueStore::unneed(std::uint32_t file, std::uint64_t count) {
  if (file == 0) return;
  const auto at = needed_.find(file);
  LEVERET_ASSERT(at != needed_.end() && at->second >= count);
  if ((at->second -= count) == 0) needed_.erase(at);
}

void QueueStore::append(Key key, const Effect& effect) {
  if (effect.left_file != 0) unneed(effect.left_file);
  if (effect.journal_file != 0) ++needed_[effect.journal_file];
  if (!is_durable(key)) return;
  const MessageTarget target{{key, effect.seq.value}, effect.delivery_count, effect.redelivered};
  MessageRecordInfo info;
  info.published_wall_ms = effect.published_at + wall_minus_monotonic_;
  info.rewritten = effect.rewritten;
  if (effect.rewritten) {
    if (const auto at = held_.find(target.place); at != held_.end()) {
      // Not before it stands there with its other queues.
      at->second.again = effect.message;
      at->second.target = target;
      at->second.published_wall_ms = info.published_wall_ms;
      return;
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

void QueueStore::forget_file(Key key, const Effect& effect) {
  const auto moving = moving_.empty() ? moving_.end() : moving_.find({key, effect.seq.value});
  if (moving == moving_.end()) return unneed(effect.journal_file);
  unneed(moving->second.file);
  moving_.erase(moving);
}

void QueueStore::settle(Key key, const Effect& effect) {
  forget_file(key, effect);
  if (!is_durable(key)) return;
  if (effect.count == 1 && take_from_open_record({key, effect.seq.value})) return;
  if (held_.empty()) return add_settle(key, effect.seq.value, effect.count);
  for (std::uint64_t seq = effect.seq.value; seq < effect.seq.value + effect.count; ++seq) {
    if (const auto at = held_.find({key, seq}); at != held_.end()) {
      at->second.settled = true;
    } else {
      add_settle(key, seq, 1);
    }
  }
}

void QueueStore::mark(Key key, const Effect& effect) {
  if (!is_durable(key)) return;
  batch_.add_mark({key, effect.seq.value});
  when_durable([this, key, count = effect.count](bool durable) {
    StoredQueue* queue = find(key);
    if (!durable || queue == nullptr) return;
    queue->core().mark_durable(count);
    Effects effects;
    queue->store_answered(effects);
  });
}

void QueueStore::page_out(Key key, PageNumber number) {
  StoredQueue* queue = find(key);
  const Page* page = queue == nullptr ? nullptr : queue->core().find_page(number);
  if (page == nullptr || page->run == nullptr) return;
  page_writes_.push_back({key, number, page->run});
}

void QueueStore::write_pages() {
  if (page_writes_.empty()) return;
  std::vector<PageWrite> segment;
  std::uint64_t bytes = 0;
  for (PageWrite& page : std::exchange(page_writes_, {})) {
    std::uint64_t page_bytes = 0;
    for (const Entry& entry : *page.run) page_bytes += memory_of(*entry.message);
    if (!segment.empty() && bytes + page_bytes > parts_.segment_bytes) {
      write_segment(std::exchange(segment, {}));
      bytes = 0;
    }
    bytes += page_bytes;
    segment.push_back(std::move(page));
  }
  write_segment(std::move(segment));
}

void QueueStore::write_segment(std::vector<PageWrite> writes) {
  ++jobs_;
  parts_.worker->post([this, pages = std::move(writes), wall = wall_minus_monotonic_,
                       alive = std::weak_ptr<int>(alive_)] {
    auto written = parts_.segments->write(pages, wall);
    parts_.post([this, pages, written = std::move(written), alive] {
      if (!alive.expired()) pages_written(pages, written);
    });
  });
}

void QueueStore::pages_written(const std::vector<PageWrite>& pages,
                               const DiskResult<std::vector<PageLocation>>& written) {
  --jobs_;
  if (!written) parts_.on_disk_error(written.error());
  for (std::size_t i = 0; i < pages.size(); ++i) {
    StoredQueue* queue = find(pages[i].queue);
    if (queue == nullptr) {
      if (written) gone_.push_back((*written)[i]);
      continue;
    }
    Effects effects;
    if (!written) {
      queue->core().page_failed(pages[i].page, &effects);
      queue->store_answered(effects);
      continue;
    }
    MessageQueue::Released released;
    queue->core().page_stored(pages[i].page, (*written)[i], &released, &effects);
    for (const auto& [file, count] : released) unneed(file, count);
    queue->store_answered(effects);
  }
  continue_collecting();
}

void QueueStore::page_in(Key key, PageNumber number) {
  StoredQueue* queue = find(key);
  const Page* page = queue == nullptr ? nullptr : queue->core().find_page(number);
  if (page == nullptr || !page->stored) return;
  read_page(key, number, page->location, std::weak_ptr<int>(alive_));
}

void QueueStore::read_page(Key key, PageNumber number, const PageLocation& where,
                           std::weak_ptr<int> alive) {
  parts_.worker->post_first([this, key, number, where, alive] {
    auto damages = std::make_shared<std::vector<Damage>>();
    auto messages =
        std::make_shared<std::optional<std::vector<PageMessage>>>(parts_.segments->try_read(
            key, where, [&](const Damage& damage) { damages->push_back(damage); }));
    if (!*messages) std::this_thread::sleep_for(kDescriptorRetry);
    parts_.post([this, key, number, where, messages, damages, alive] {
      if (alive.expired()) return;
      if (!*messages) return read_page(key, number, where, alive);
      page_read(key, number, std::move(**messages), where, *damages);
    });
  });
}

void QueueStore::page_read(Key key, PageNumber number, std::vector<PageMessage> messages,
                           const PageLocation& where, const std::vector<Damage>& damages) {
  for (const Damage& damage : damages) parts_.on_damage(damage);
  StoredQueue* queue = find(key);
  if (queue == nullptr) return;
  std::vector<LoadedMessage> loaded;
  loaded.reserve(messages.size());
  for (PageMessage& message : messages) {
    loaded.push_back({message.seq, std::move(message.message),
                      message.published_wall_ms - where.wall_minus_monotonic,
                      message.delivery_count, message.redelivered});
  }
  Effects effects;
  queue->core().page_loaded(number, std::move(loaded), parts_.clock->now_ms(), &effects);
  queue->store_answered(effects);
}

void QueueStore::page_gone(Key key) {
  if (StoredQueue* queue = find(key)) {
    for (const PageLocation& where : queue->core().take_gone_pages()) gone_.push_back(where);
  }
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
  batch_.add_message(info, message, record.targets, record.settles);
  return true;
}

void QueueStore::settle_with_record(Key key, const Effect& effect) {
  unneed(effect.journal_file);
  if (!is_durable(key)) return;
  const QueueSeq place{key, effect.seq.value};
  if (take_from_open_record(place)) return;
  if (open_records_ == 0 || held_.contains(place)) {
    Effect settled;
    settled.seq = effect.seq;
    return settle(key, settled);
  }
  records_[open_records_ - 1]->settles.push_back(place);
}

void QueueStore::settle_later(Key key, const Effect& effect) {
  if (!effect.appended || !is_durable(key)) return;
  const MessageTarget target{{key, effect.seq.value}, effect.delivery_count, true};
  moving_[target.place] = {target, effect.message, effect.published_at + wall_minus_monotonic_,
                           effect.journal_file};
}

std::vector<MessageTarget> QueueStore::hold_record(bool* apart) {
  Record& record = *records_[--open_records_];
  if (apart != nullptr) *apart = record.apart;
  for (const MessageTarget& target : record.targets) held_[target.place].file = journal_file_;
  return record.targets;
}

void QueueStore::write_held(const MessageRef& message, const std::vector<MessageTarget>& targets) {
  if (targets.empty()) return;
  MessageRecordInfo info;
  info.published_wall_ms = parts_.clock->wall_ms();
  batch_.add_message(info, message, targets, {});
}

void QueueStore::write_held(const MessageRef& message, const std::vector<MessageTarget>& targets,
                            Key source, const Effect& dead) {
  const QueueSeq place{source, dead.seq.value};
  LEVERET_ASSERT(!held_.contains(place));
  if (!dead.appended || !is_durable(source) || targets.empty()) {
    write_held(message, targets);
    if (dead.appended) settle(source, dead);
    return;
  }
  forget_file(source, dead);
  // It died while it was published: its own record would come behind its settlement. What is left
  // of it is the letter.
  if (Record* record = take_from_open_record(place)) {
    record->apart = true;
    return write_held(message, targets);
  }
  MessageRecordInfo info;
  info.published_wall_ms = parts_.clock->wall_ms();
  batch_.add_message(info, message, targets, {place});
}

void QueueStore::release(const std::vector<MessageTarget>& targets) {
  for (const MessageTarget& target : targets) {
    const auto at = held_.find(target.place);
    if (at == held_.end()) continue;
    const Held held = std::move(at->second);
    held_.erase(at);
    if (StoredQueue* queue = find(target.place.queue)) {
      queue->core().written(MessageSeq(target.place.seq));
      Effects effects;
      queue->store_answered(effects);
    }
    if (held.settled) {
      add_settle(target.place.queue, target.place.seq, 1);
    } else if (held.again != nullptr) {
      MessageRecordInfo info;
      info.published_wall_ms = held.published_wall_ms;
      info.rewritten = true;
      batch_.add_message(info, held.again, {held.target}, {});
    }
    for (const auto& then : held.then) then();
  }
}

bool QueueStore::when_released(const QueueSeq& place, std::function<void()> then) {
  const auto at = held_.find(place);
  if (at == held_.end()) return false;
  at->second.then.push_back(std::move(then));
  return true;
}

void QueueStore::when_settled(Key key, const std::function<void()>& then) {
  const auto left = std::make_shared<std::size_t>(1);
  const auto one_less = [left, then] {
    if (--*left == 0) then();
  };
  for (auto& [place, held] : held_) {
    if (place.queue != key || !held.settled) continue;
    ++*left;
    held.then.emplace_back(one_less);
  }
  one_less();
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
  if (!settles_.empty()) {
    batch_.add_settles(settles_);
    settles_.clear();
  }
  if (!batch_.empty()) {
    const Journal::Appended appended = parts_.journal->append(batch_);
    if (appended.outcome != Journal::Outcome::kWritten) return std::nullopt;
    position_ = appended.position;
    batch_.clear();
  } else {
    position_ = parts_.journal->written();
  }
  for (auto& then : waits_of_turn_) waits_.push_back({position_, std::move(then)});
  waits_of_turn_.clear();
  write_pages();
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

void QueueStore::collect_state(std::uint32_t up_to, std::uint64_t rewrite_bytes,
                               std::function<void(State)> then) {
  LEVERET_ASSERT(!collecting_);
  collecting_ = {up_to, rewrite_bytes, std::move(then), false};
}

// Runs until the messages have left the journal's old files and that is stored.
void QueueStore::continue_collecting() {
  if (!collecting_ || jobs_ > 0 || !page_writes_.empty() || has_pending() || failed_) return;
  if (!std::exchange(collecting_->left, true)) {
    if (leave_journal(collecting_->up_to)) return;
  }
  if (append_moving(collecting_->up_to)) return;
  Collecting done = std::move(*collecting_);
  collecting_.reset();
  State state = current_state();
  for (const auto& [file, count] : needed_) {
    state.oldest_needed = std::min(state.oldest_needed, file);
  }
  for (const auto& [place, held] : held_) {
    state.oldest_needed = std::min(state.oldest_needed, held.file);
  }
  done.then(std::move(state));
}

// True: something has to be written first.
bool QueueStore::leave_journal(std::uint32_t up_to) {
  const bool needed = std::any_of(needed_.begin(), needed_.end(),
                                  [&](const auto& file) { return file.first <= up_to; });
  if (!needed) return false;
  std::uint64_t bytes = 0;
  for (const auto& [key, queue] : queues_) {
    if (is_durable(key)) bytes += queue.owner->core().bytes_in_journal(up_to);
  }
  std::vector<StoredQueue*> owners;
  for (const auto& [key, queue] : queues_) {
    if (is_durable(key)) owners.push_back(queue.owner);
  }
  for (StoredQueue* owner : owners) {
    Effects effects;
    owner->core().leave_journal(up_to, bytes < collecting_->rewrite_bytes, &effects);
    owner->store_answered(effects);
  }
  return true;
}

// Their queues will not tell the state of them. True: they have to be written first.
bool QueueStore::append_moving(std::uint32_t up_to) {
  bool any = false;
  for (auto& [place, moving] : moving_) {
    if (moving.file > up_to || held_.contains(place)) continue;
    MessageRecordInfo info;
    info.published_wall_ms = moving.published_wall_ms;
    info.rewritten = true;
    batch_.add_message(info, moving.message, {moving.target}, {});
    unneed(moving.file);
    moving.file = journal_file_;
    ++needed_[moving.file];
    any = true;
  }
  return any;
}

QueueStore::State QueueStore::current_state() {
  State state;
  std::string payload;
  for (const auto& [key, queue] : queues_) {
    if (!is_durable(key)) continue;
    const MessageQueue& core = queue.owner->core();
    QueueState one;
    one.queue = key;
    one.last_seq = core.last_seq();
    one.delivered_up_to = core.delivery_mark();
    core.for_each_page([&](const Page& page) {
      if (!page.stored) return;
      Page saved;
      saved.level = page.level;
      saved.top_level = page.top_level;
      saved.location = page.location;
      saved.alive = page.alive.common(page.appended);
      // Their record is still to be written, and counts then.
      for (const auto& [place, held] : held_) {
        if (place.queue == one.queue) saved.alive.erase(place.seq);
      }
      const std::uint64_t count = saved.alive.size();
      if (count == 0) return;
      saved.body_bytes = page.body_bytes / page.count * count;
      const auto to_wall = [shift = page.location.wall_minus_monotonic](MonotonicMs at) {
        return at == kNever ? kNever : at + shift;
      };
      saved.published_min = to_wall(page.published_min);
      saved.own_expiry_min = to_wall(page.own_expiry_min);
      one.pages.push_back(std::move(saved));
    });
    append_queue_state(one, &payload);
    if (payload.size() >= kStateBytes) state.queue_states.push_back(std::exchange(payload, {}));
  }
  if (!payload.empty()) state.queue_states.push_back(std::move(payload));
  state.gone = std::exchange(gone_, {});
  return state;
}

}  // namespace leveret::queue::store
