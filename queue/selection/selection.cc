#include "queue/selection/selection.h"

#include <algorithm>

#include "config/model/redelivery_keys.h"
#include "protocol/base/assert.h"
#include "queue/selection/fair_delivery.h"
#include "queue/selection/scan_set.h"

namespace leveret::queue {
namespace {

// In units of rule work: finding a message.
constexpr std::uint64_t kStepWork = 32;

bool has_credit(const ConsumerSet::Group& group) {
  return !group.ready.empty();
}

}  // namespace

Selection::Selection(Parts parts, const Unacked& unacked, MonotonicMs now)
    : parts_(std::move(parts)),
      exists_([this](MessagePlace place) {
        return parts_.paged.locate(place.level, place.seq).seq == place.seq ||
               parts_.is_unacked(place.seq);
      }),
      started_at_(now),
      scans_(std::make_unique<ScanSet>(parts_.consumers)) {
  regroup(unacked);
  apply_limits();
}

Selection::~Selection() = default;

void Selection::regroup(const Unacked& unacked) {
  const auto& group_by = parts_.settings.group_by;
  inspector_.group_by(group_by ? config::parse_group_field(*group_by) : nullptr);
  groups_ = {};
  ungrouped_ = 0;
  inspector_.forget();
  involved_.clear();
  fair_.reset();
  has_incomplete_groups_ = false;
  if (inspector_.has_groups() && parts_.settings.groups_take_turns()) {
    fair_ = std::make_unique<FairDelivery>(*this, parts_, inspector_, waits_, exists_, unacked);
  } else if (inspector_.has_groups()) {
    for_each_unacked(unacked, [this](const Entry& entry) { add_to_group(entry); });
  }
  grouped_up_to_ = 0;
  restart_scans();
}

void Selection::for_each_unacked(const Unacked& unacked,
                                 const std::function<void(const Entry&)>& visit) {
  has_incomplete_groups_ = !parts_.visit_offloaded(visit);
  inspector_.forget();
  for (const Entry* entry : unacked) visit(*entry);
}

bool Selection::have_same_group(const Entry& before, const Entry& after) {
  // The fields are remembered by seq, which both versions share.
  inspector_.forget();
  if (!inspector_.has_groups()) return true;
  const std::optional<GroupKey> key = inspector_.key_of(before);
  inspector_.forget();
  const bool is_same = key == inspector_.key_of(after);
  inspector_.forget();
  return is_same;
}

void Selection::apply_limits() {
  if (fair_) fair_->turns().set_limit(*parts_.settings.group_concurrency);
  pace_.set_rate(parts_.settings.delivery_rate);
  wake_up_ = true;
}

void Selection::cancel_retries() {
  if (std::exchange(waits_, {}).size() == 0) return;
  waits_cancelled_ = true;
  if (fair_) fair_->sweep();
  restart_scans();
}

void Selection::restart_scans() {
  scans_->restart();
  get_scan_.restart_at(0);
  wake_up_ = true;
}

void Selection::note_published(const Entry& entry) {
  inspector_.forget();
  if (fair_) fair_->note_published(entry);
}

QueueConsumer* Selection::offer(const Entry& entry) {
  lags_ = true;
  if (!pace_.allows(entry.published_at)) return nullptr;
  ConsumerSet::Group* taker = fair_ ? fair_->offer(entry) : offer_to_scans(entry);
  if (taker == nullptr) return nullptr;
  pace_.note_delivery(entry.published_at);
  return &parts_.consumers.next_of(*taker);
}

ConsumerSet::Group* Selection::offer_to_scans(const Entry& entry) {
  const std::uint64_t seq = entry.seq.value;
  if (parts_.ready.empty()) {
    for (ConsumerSet::Group* group : scans_->listed()) group->scan.pass_all(seq - 1);
    if (Scan* shared = scans_->shared()) shared->pass_all(seq - 1);
  }
  scans_->refresh(seq - 1);
  searchers_.clear();
  Scan* shared = scans_->shared();
  const bool uses_index = shared != nullptr && shared->has_seen_all(seq - 1);
  bool can_take = uses_index && scans_->shared_has_credit();
  for (ConsumerSet::Group* group : scans_->listed()) {
    if (!group->scan.has_seen_all(seq - 1)) continue;
    searchers_.push_back({&group->scan, group});
    can_take |= has_credit(*group);
  }
  if (!can_take || !inspector_.has_time()) return nullptr;

  // A scan that has seen all messages has also added them to their groups.
  const bool is_free = !inspector_.has_groups() || add_to_group(entry);
  ConsumerSet::Group* taker = nullptr;
  if (is_free) taker = uses_index ? choose_taker_with_index(entry) : choose_taker(entry);
  if (taker != nullptr || !is_free) {
    for (const Searcher& searcher : searchers_) searcher.scan->pass_all(seq);
  }
  if (uses_index) shared->pass_all(seq);
  update_lag();
  return taker;
}

ConsumerSet::Group* Selection::choose_taker(const Entry& entry) {
  sort_by_turn(&searchers_);
  for (const Searcher& searcher : searchers_) {
    if (!has_credit(*searcher.group)) continue;
    if (!inspector_.has_time()) break;
    if (searcher.is_certain || matches(searcher, entry)) return searcher.group;
    searcher.scan->pass_all(entry.seq.value);
  }
  return nullptr;
}

ConsumerSet::Group* Selection::choose_taker_with_index(const Entry& entry) {
  config::rule::FieldSource& fields = inspector_.fields_of(entry, entry.delivery_count);
  const std::vector<ScanSet::Candidate>& candidates = scans_->find(fields);
  inspector_.spend(fields.budget().spent());
  const auto is_idle = [](const ConsumerSet::Group& group) {
    return has_credit(group) && group.scan.notes() == 0;
  };
  for (const auto& [group, is_certain] : candidates) {
    if (is_idle(*group)) searchers_.push_back({&group->scan, group, is_certain});
  }
  if (ConsumerSet::Group* taker = choose_taker(entry)) return taker;
  const bool has_asked_all_idle = inspector_.has_time();
  for (const auto& [group, is_certain] : candidates) {
    if (!has_asked_all_idle || !is_idle(*group)) scans_->note(*group, place_of(entry));
  }
  return nullptr;
}

void Selection::sort_by_turn(std::vector<Searcher>* searchers) {
  if (searchers->size() < 2) return;
  std::ranges::sort(*searchers, [](const Searcher& a, const Searcher& b) {
    return a.group->comes_before(*b.group);
  });
}

Selection::Found Selection::scan_for_consumers(MonotonicMs now, Effects* effects) {
  inspector_.forget();
  if (fair_ && (!inspector_.has_time() || !fair_->index_backlog(now, effects)))
    return {.pending = true};
  if (!pace_.allows(now)) return {};
  if (fair_) return fair_->find_for_consumers(now, effects);
  scans_->merge_if_cheaper(parts_.ready.size(), parts_.paged.count() > 0);
  scans_->refresh(parts_.last_seq);
  searchers_.clear();
  if (shared_is_behind()) searchers_.push_back({scans_->shared(), nullptr});
  for (ConsumerSet::Group* group : scans_->listed()) {
    if (has_credit(*group) && !group->scan.has_seen_all(parts_.last_seq))
      searchers_.push_back({&group->scan, group});
  }
  Found found;
  if (!searchers_.empty())
    found = inspector_.has_time() ? search(now, effects) : Found{.pending = true};
  if (found.entry != nullptr) return found;
  update_lag();
  // Consumers may just have joined a shared scan that is behind, and their drain waits for it.
  wake_up_ |= !found.pending && shared_is_behind();
  return found;
}

Selection::Found Selection::scan_for_get(MonotonicMs now, Effects* effects) {
  inspector_.forget();
  if (!pace_.allows(now)) return {};
  if (fair_ && !fair_->index_backlog(now, effects)) return {.pending = true};
  if (fair_) return fair_->find_for_get(now, effects);
  searchers_.assign({{&get_scan_, nullptr}});
  return search(now, effects);
}

Selection::Found Selection::search(MonotonicMs now, Effects* effects) {
  has_suspended_ = false;
  for (std::size_t level = parts_.ready.highest() + 1; level-- > 0;) {
    if (parts_.ready.size(level) == 0) continue;
    const Found found = search_level(level, now, effects);
    if (found.entry != nullptr || found.pending) return found;
  }
  for (const Searcher& searcher : searchers_) searcher.scan->pass_all(parts_.last_seq);
  return {.pending = has_suspended_};
}

// The scans that are furthest behind go first. So scans meet, and then share the work of reading
// and parsing each message.
Selection::Found Selection::search_level(std::size_t level, MonotonicMs now, Effects* effects) {
  while (!searchers_.empty()) {
    std::uint64_t from = kEverything;
    for (const Searcher& searcher : searchers_) from = std::min(from, searcher.scan->next(level));
    const PagedMessages::Located next = parts_.paged.locate(level, from);
    if (next.seq == kEverything) break;
    inspector_.spend(kStepWork + 4 * searchers_.size());
    involve(level, next.seq);

    const bool is_grouped = !inspector_.has_groups() || next.seq <= grouped_up_to_;
    // A message that waits need not be read from the disk to be passed.
    const bool is_of_use = !involved_.empty() && !(is_grouped && waits(next.seq));
    if (is_of_use && next.entry == nullptr) {
      if (!fetch(level, next.page, effects)) suspend_involved();
    } else if (is_of_use && !is_grouped && parts_.ready.levels() > 1 &&
               grouped_up_to_ + 1 < next.seq) {
      // An older message of the same group may have a lower priority.
      if (!group_before(next.seq, effects)) suspend_involved();
      if (grouped_up_to_ + 1 == next.seq) continue;
    } else if (!is_of_use || !is_available(*next.entry, now)) {
      pass_involved(level, next.seq);
    } else {
      distribute(level, *next.entry);
      sort_by_turn(&involved_);
      for (const Searcher& searcher : involved_) {
        if (matches(searcher, *next.entry)) return {next.entry, searcher.group};
        if (!searcher.group->sharing.is_on) scans_->count_miss();
        searcher.scan->pass(level, next.seq);
        if (!inspector_.has_time()) break;
      }
    }
    if (!inspector_.has_time()) return {.pending = true};
  }
  for (const Searcher& searcher : searchers_) searcher.scan->pass(level, parts_.last_seq);
  return {};
}

void Selection::involve(std::size_t level, std::uint64_t seq) {
  involved_.clear();
  for (const Searcher& searcher : searchers_) {
    if (searcher.scan->advance_to(level, seq)) involved_.push_back(searcher);
  }
}

bool Selection::shared_is_involved() const {
  // It is the first of the searchers, if it takes part.
  return !involved_.empty() && involved_.front().scan == scans_->shared();
}

void Selection::distribute(std::size_t level, const Entry& entry) {
  if (!shared_is_involved()) return;
  Scan& shared = *scans_->shared();
  config::rule::FieldSource& fields = inspector_.fields_of(entry, entry.delivery_count);
  for (const auto& [group, is_certain] : scans_->find(fields)) {
    // A listed group is a searcher already, or it waits for a page.
    if (!group->sharing.is_listed && has_credit(*group))
      searchers_.push_back({&group->scan, group});
    scans_->note(*group, place_of(entry));
  }
  inspector_.spend(fields.budget().spent());
  shared.pass(level, entry.seq.value);
  // Its last group with credit may have left it.
  if (!scans_->shared_has_credit()) searchers_.erase(searchers_.begin());
  involve(level, entry.seq.value);
}

void Selection::pass_involved(std::size_t level, std::uint64_t seq) {
  for (const Searcher& searcher : involved_) searcher.scan->pass(level, seq);
}

void Selection::suspend_involved() {
  has_suspended_ = true;
  // The shared scan may yet find a message that comes before the notes of its groups.
  const bool suspends_sharing = shared_is_involved();
  // Both lists are in the same order.
  auto next = involved_.begin();
  auto kept = searchers_.begin();
  for (const Searcher& searcher : searchers_) {
    if (next != involved_.end() && next->scan == searcher.scan) {
      ++next;
    } else if (!suspends_sharing || !searcher.group->sharing.is_on) {
      *kept++ = searcher;
    }
  }
  searchers_.erase(kept, searchers_.end());
}

Entry Selection::take(const Found& found, MonotonicMs now) {
  pace_.note_delivery(now);
  if (fair_) fair_->take(*found.entry, now);
  const MessageSeq seq = found.entry->seq;
  pass_involved(parts_.ready.level_of(*found.entry->message), seq.value);
  std::optional<Entry> entry = parts_.ready.take(seq, found.entry->message->priority());
  LEVERET_ASSERT(entry.has_value());
  if (!yielded_.empty() && yielded_.is_first_due_after(seq.value))
    make_available(yielded_.take_first());
  if (entry->redelivered) entry->message = without_retry_time(entry->message);
  return std::move(*entry);
}

bool Selection::is_available(const Entry& entry, MonotonicMs now) {
  const std::uint64_t seq = entry.seq.value;
  if (inspector_.has_groups()) {
    const bool is_follower = seq > grouped_up_to_
                                 ? !add_to_group(entry)
                                 : !groups_.is_head(seq) && inspector_.key_of(entry);
    if (is_follower) return false;
  }
  note_restored(entry, now);
  return !waits(seq);
}

bool Selection::group_before(std::uint64_t seq, Effects* effects) {
  while (inspector_.has_time()) {
    PagedMessages::Located oldest;
    std::size_t oldest_level = 0;
    for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
      if (parts_.ready.size(level) == 0) continue;
      inspector_.spend(kStepWork);
      const PagedMessages::Located next = parts_.paged.locate(level, grouped_up_to_ + 1);
      if (next.seq >= oldest.seq) continue;
      oldest = next;
      oldest_level = level;
    }
    if (oldest.seq >= seq) {
      grouped_up_to_ = seq - 1;
      return true;
    }
    if (oldest.entry != nullptr) {
      add_to_group(*oldest.entry);
      if (fair_ && fair_->is_index_full()) return false;
    } else if (!fetch(oldest_level, oldest.page, effects)) {
      return false;
    }
  }
  return false;
}

bool Selection::add_to_group(const Entry& entry) {
  grouped_up_to_ = entry.seq.value;
  const std::optional<GroupKey> key = inspector_.key_of(entry);
  if (!key) ++ungrouped_;
  if (fair_) fair_->turns().add(key, place_of(entry));
  return fair_ || !key || groups_.add(*key, place_of(entry));
}

void Selection::note_restored(const Entry& entry, MonotonicMs now) {
  if (!entry.redelivered || waits_cancelled_ || waits_.contains(entry.seq.value)) return;
  if (parts_.mark.maybe_delivered_before_start(entry.seq.value)) {
    const MonotonicMs chosen = read_chosen_retry_time(entry).value_or(now);
    if (chosen > now) return waits_.add(place_of(entry), chosen);
  }
  if (!has_retries(parts_.settings)) return;
  // The limit allows for a changed policy, a clock that was set back, and a publisher's own header.
  const MonotonicMs latest = started_at_ + longest_retry_delay(parts_.settings);
  if (now >= latest) return;
  const MonotonicMs due = std::min(read_retry_time(entry).value_or(now), latest);
  if (due > now) waits_.add(place_of(entry), due);
}

bool Selection::fetch(std::size_t level, PageNumber page, Effects* effects) {
  const Page& wanted = *parts_.paged.find_page(page);
  const bool is_new = !wanted.fetched;
  const std::uint64_t last = wanted.alive.last();
  if (parts_.paged.fetch(page, effects)) return true;
  if (!is_new || !wanted.fetched) return false;
  // A scan that has come this far in order will need the next page too.
  const bool is_in_order = std::ranges::any_of(
      involved_, [&](const Searcher& searcher) { return searcher.scan->cursor(level) < last; });
  const Page* following = is_in_order ? parts_.paged.page_reaching(level, last + 1) : nullptr;
  if (following != nullptr && following->stored && parts_.paged.may_read_ahead(*following))
    parts_.paged.fetch(following->number, effects);
  // A scan of a long backlog must not push the messages of other queues out of memory.
  constexpr std::uint32_t kFetchesPerUnload = 4;
  if (++fetches_ % kFetchesPerUnload != 0) return false;
  for (std::size_t each = 0; each < parts_.ready.levels(); ++each) {
    if (parts_.ready.size(each) > 0)
      Eviction(parts_.ready, parts_.paged, each, pins(each, 0)).unload_pages();
  }
  return false;
}

MessagePlace Selection::place_of(const Entry& entry) const {
  return MessagePlace::of(entry.seq.value, parts_.ready.level_of(*entry.message));
}

void Selection::make_available(MessagePlace place) {
  wake_up_ = true;
  if (fair_) return fair_->turns().give_back(place.seq);
  const std::uint64_t ready = parts_.ready.size();
  for (ConsumerSet::Group* group : scans_->listed()) {
    if (!group->sharing.is_on) group->scan.look_again(place.level, place.seq, ready);
  }
  if (Scan* shared = scans_->shared()) shared->look_again(place.level, place.seq, ready);
  get_scan_.look_again(place.level, place.seq, ready);
}

void Selection::note_returned(const Entry& entry, std::optional<MonotonicMs> due) {
  if (due) return waits_.add(place_of(entry), *due);
  make_available(place_of(entry));
}

void Selection::note_removed(MessageSeq seq) {
  waits_.remove(seq.value);
  yielded_.remove(seq.value);
  if (!inspector_.has_groups()) return;
  if (fair_) {
    fair_->turns().remove(seq.value);
    if (fair_->turns().needs_sweep()) sweep();
    wake_up_ |= fair_->turns().offering() > 0;
    return;
  }
  if (const auto head = groups_.remove(seq.value, exists_)) make_available(*head);
  // Followers that expire or are dropped would pile up behind a head that stays.
  constexpr std::uint64_t kSlack = 1024;
  if (groups_.followers() > kSlack + 2 * (parts_.ready.size() + unacked_followers_)) sweep();
}

void Selection::sweep() {
  stop_giving_way();
  if (fair_) return fair_->sweep();
  for (const MessagePlace head : groups_.sweep(exists_)) make_available(head);
  unacked_followers_ = groups_.followers() - std::min(groups_.followers(), parts_.ready.size());
}

MonotonicMs Selection::next_wait_end() const {
  return std::min({waits_.next_due(), yield_ends_at_, pace_.wait_until(),
                   fair_ ? fair_->wait_until() : kNever});
}

void Selection::end_waits(MonotonicMs now) {
  wake_up_ |= pace_.end_wait(now);
  if (yield_ends_at_ <= now) {
    yield_ends_at_ = kNever;
    wake_up_ = true;
  }
  wake_up_ |= fair_ && fair_->end_wait(now);
  // A million waits can end at the same time. The timer then runs again at once.
  constexpr int kWaitsAtOnce = 4096;
  for (int i = 0; i < kWaitsAtOnce; ++i) {
    const std::optional<MessagePlace> place = waits_.take_due(now);
    if (!place) return;
    make_available(*place);
  }
}

bool Selection::shared_is_behind() const {
  return scans_->shared_has_credit() && !scans_->shared()->has_seen_all(parts_.last_seq);
}

bool Selection::lags() const {
  return fair_ ? fair_->lags() : lags_;
}

bool Selection::has_more_for(const ConsumerGroup& consumers) const {
  if (pace_.is_waiting()) return false;
  if (fair_) return fair_->has_more_for(consumers);
  if (!consumers.sharing.is_on) return !consumers.scan.has_seen_all(parts_.last_seq);
  return consumers.scan.notes() > 0 || !scans_->shared()->has_seen_all(parts_.last_seq);
}

bool Selection::is_behind() const {
  if (pace_.is_waiting()) return false;
  if (fair_) return fair_->is_behind();
  if (shared_is_behind()) return true;
  return std::ranges::any_of(scans_->listed(), [this](const auto& group) {
    return has_credit(*group) && !group->scan.has_seen_all(parts_.last_seq);
  });
}

void Selection::update_lag() {
  scans_->refresh(parts_.last_seq);
  const Scan* shared = scans_->shared();
  lags_ = shared != nullptr && (scans_->has_notes() || !shared->has_seen_all(parts_.last_seq));
  if (lags_) return;
  lags_ = std::ranges::any_of(scans_->listed(), [this](const auto& group) {
    return parts_.consumers.is_active(*group) && !group->scan.has_seen_all(parts_.last_seq);
  });
}

std::vector<Pin> Selection::pins(std::size_t level, std::uint64_t bytes) const {
  std::vector<Pin> found;
  const auto pin = [&](std::uint64_t from) {
    const PagedMessages::Located next = parts_.paged.locate(level, from);
    if (next.entry != nullptr) found.push_back({next.seq, bytes});
  };
  const auto pin_scan = [&](const Scan& scan) {
    pin(scan.next(level));
    if (scan.next(level) <= scan.cursor(level)) pin(scan.cursor(level) + 1);
  };
  for (const auto& group : parts_.consumers.groups()) pin_scan(group->scan);
  if (const Scan* shared = scans_->shared()) pin_scan(*shared);
  // Until the first basic.get this is the front, where a length limit drops messages.
  pin_scan(get_scan_);
  if (parts_.settings.max_length || parts_.settings.max_length_bytes) pin(0);
  if (limit_pin_ && limit_pin_->level == level) pin(limit_pin_->seq);
  if (inspector_.has_groups()) pin(grouped_up_to_ + 1);
  const std::optional<MessagePlace> awaited = fair_ ? fair_->awaited() : std::nullopt;
  if (awaited && awaited->level == level) pin(awaited->seq);
  return found;
}

std::uint64_t Selection::page_out(std::uint64_t bytes, const PageSizes& sizes,
                                  const Unacked& unacked, Effects* effects) {
  // By default this covers a page that has just been read, and the next one.
  constexpr std::uint64_t kScanKeepsTimes = 8;
  constexpr std::uint64_t kGroupKeepsPart = 4;
  std::uint64_t freed = 0;
  for (std::size_t level = 0; level < parts_.ready.levels() && freed < bytes; ++level) {
    if (parts_.ready.size(level) == 0) continue;
    std::vector<Pin> kept = pins(level, kScanKeepsTimes * sizes.keep_bytes);
    // No client can take anything from this queue at the moment.
    if (sizes.pressure == Pressure::kStarving && sizes.keep_bytes == 0) kept.clear();
    // The next message of a group is often close behind its head.
    for (const Entry* entry : unacked) {
      if (!fair_ && place_of(*entry).level == level)
        kept.push_back({entry->seq.value, sizes.keep_bytes / kGroupKeepsPart});
    }
    Eviction eviction(parts_.ready, parts_.paged, level, std::move(kept));
    // A scan has finished with the pages that it has read, but groups that take turns come back.
    if (fair_) freed += eviction.unload_pages(bytes - freed);
    if (freed < bytes) freed += eviction.page_out(bytes - freed, sizes, effects);
  }
  return std::min(freed, bytes);
}

}  // namespace leveret::queue
