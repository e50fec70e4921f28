#include "queue/store/store.h"

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <utility>

#include "queue/store/recovery/unfinished.h"
#include "queue/store/saved_state.h"

namespace leveret::queue::store {
namespace {

// More files than this are retired whatever their size: a broker that is restarted again and again
// leaves small ones.
constexpr std::size_t kFilesMax = 64;
// What all loops append again is at most this part of the journal, records' headers not counted.
constexpr std::uint64_t kRewritePart = 4;
// More messages than this are not moved to give a full disk some space back: that takes space
// first.
constexpr std::uint64_t kShrinkBytes = 16u << 20;

// No message was published after `now`, so none waits longer than its whole delay.
void use_monotonic_times(RestoredQueue* queue, std::int64_t shift, MonotonicMs now) {
  for (Entry& entry : queue->entries)
    entry.published_at = std::min(entry.published_at - shift, now);
  for (Page& page : queue->pages) {
    const std::int64_t own =
        page.published_min == kNever ? shift : std::max(shift, page.published_min - now);
    page.location.wall_minus_monotonic = own;
    for (MonotonicMs* time : {&page.published_min, &page.own_expiry_min}) {
      if (*time != kNever) *time -= own;
    }
  }
}

}  // namespace

Store::Store(Disk& disk, const Clock& clock, Worker& worker, Options options)
    : disk_(disk),
      clock_(clock),
      worker_(worker),
      options_(std::move(options)),
      segments_(disk, options_.random, options_.shared_body_bytes) {
  auto recovered = recover(disk_, segments_, options_.recovery);
  if (!recovered) throw StoreError(recovered.error().what);
  if (recovered->refusal) throw StoreError(*recovered->refusal);
  recovered_ = std::move(*recovered);
  state_number_ = recovered_.state_number;
  gone_unsaved_ = std::move(recovered_.gone);
  for (auto& [id, queue] : recovered_.queues) {
    last_id_ = std::max(last_id_, id);
    for (const Entry& entry : queue.entries) {
      // A power cut may have kept the message, but not the note that raised the format.
      if (!entry.message->trailer().empty())
        recovered_.journal_format = std::max(recovered_.journal_format, kTrailerFormat);
    }
  }
  reported_format_ = std::max(segments_.format(), recovered_.journal_format);
  journal_ = std::make_unique<Journal>(
      disk_,
      Journal::Options{options_.journal_file_bytes, options_.random, options_.reserve_bytes,
                       recovered_.journal_format, std::bind_front(&Store::report_format, this)},
      recovered_.next_journal_file);
  budget_ = std::make_unique<DiskBudget>(disk_, *journal_, options_.journal_file_bytes);
  segments_.set_budget(*budget_);
  recovered_.clock.offset_ms -= options_.clock_lead_ms;
  store_clock_ =
      std::make_unique<StoreClock>(clock, *journal_, recovered_.clock, options_.on_clock_step);
  for (auto& [id, queue] : recovered_.queues)
    use_monotonic_times(&queue, store_clock_->shift(), clock.now_ms());
  disk_.note_format(reported_format_);
  for (const Journal::FileInfo& file : recovered_.journal_files) journal_->adopt(file);
  saved_file_ = recovered_.next_journal_file;
  note_journal_length();
  if (recovered_.to_trim.empty()) return;
  const auto trim_all = [&disk, files = std::move(recovered_.to_trim)] {
    for (const Journal::FileInfo& file : files) trim(disk, file);
  };
  if (segments_.has_free_space(options_.journal_file_bytes)) {
    worker_.post(trim_all);
    return;
  }
  // On a full disk the previous run may have taken that space from the reserve.
  trim_all();
  journal_->reserve().fill();
}

Store::~Store() = default;

void Store::report_format(std::uint32_t format) {
  std::uint32_t before = reported_format_;
  while (before < format && !reported_format_.compare_exchange_weak(before, format)) {
  }
  if (before >= format) return;
  disk_.note_format(format);
  if (options_.on_format_raised) options_.on_format_raised(format);
}

void Store::set_max_format(std::uint32_t most) {
  most = std::max(most, format());
  journal_->set_max_format(most);
  segments_.set_max_format(most);
}

// A broker that has just taken these files over has no standby whose release could matter.
void Store::store_clock_lead(std::uint32_t max_format) {
  if (options_.clock_lead_ms == 0 || std::max(max_format, format()) < kSharedBodyFormat) return;
  journal_->raise_format(kSharedBodyFormat);
  journal_->note_clock(store_clock_->now());
  journal_->sync();
}

bool Store::allow_trailers() {
  return journal_->allow_format(kTrailerFormat, /*is_urgent=*/true);
}

RestoredQueue Store::take_restored(StoreId id) {
  const Lock lock(restored_mutex_);
  const auto at = recovered_.queues.find(id);
  if (at == recovered_.queues.end()) return {};
  RestoredQueue queue = std::move(at->second);
  recovered_.queues.erase(at);
  return queue;
}

void Store::visit_restored(StoreId id, const std::function<void(Entry&)>& visit) {
  const Lock lock(restored_mutex_);
  const auto at = recovered_.queues.find(id);
  if (at == recovered_.queues.end()) return;
  for (Entry& entry : at->second.entries) visit(entry);
  for (const Page& page : at->second.pages) {
    if (!page.has_unread()) continue;
    // The worker does not touch the segments before the loops run.
    PageRead found = segments_.try_read(id, page.location, options_.on_damage);
    if (found.error) {
      if (const auto& tell = options_.recovery.on_flaw)
        tell({found.error->file, 0, 0, found.error->what});
      throw StoreError(unreadable_at_start(*found.error));
    }
    for (PageMessage& read : found.messages) {
      if (!page.alive.contains(read.seq.value)) continue;
      Entry entry{.seq = read.seq,
                  .message = std::move(read.message),
                  .published_at = read.published_wall_ms - page.location.wall_minus_monotonic,
                  .page = 1};
      visit(entry);
    }
  }
}

Store::Unclaimed Store::look_at_unclaimed(StoreId id) {
  const Lock lock(restored_mutex_);
  Unclaimed found;
  const auto at = recovered_.queues.find(id);
  if (at == recovered_.queues.end()) return found;
  found.messages = at->second.entries.size();
  for (const Entry& entry : at->second.entries) {
    found.in_memory.push_back(entry.message);
    found.body_bytes += entry.message->body_size();
    found.stored_bytes += stored_bytes_of(*entry.message);
    found.oldest_published_at = std::min(found.oldest_published_at, entry.published_at);
  }
  for (const Page& page : at->second.pages) {
    if (!page.has_unread()) continue;
    found.messages += page.count;
    found.body_bytes += page.unmeasured ? page.location.total_bytes() : page.body_bytes;
    found.stored_bytes += page.location.total_bytes();
    found.oldest_published_at = std::min(found.oldest_published_at, page.published_min);
  }
  return found;
}

std::map<StoreId, std::size_t> Store::unclaimed() {
  const Lock lock(restored_mutex_);
  std::map<StoreId, std::size_t> found;
  for (const auto& [id, queue] : recovered_.queues) {
    if (!is_durable(id) || (queue.entries.empty() && queue.pages.empty())) continue;
    std::size_t& priority = found[id];
    for (const Page& page : queue.pages)
      priority = std::max(priority, page.level + (page.top_level ? 0 : 1));
  }
  return found;
}

std::pair<std::uint64_t, std::uint64_t> Store::drop_unclaimed() {
  const Lock lock(restored_mutex_);
  std::uint64_t messages = 0;
  std::uint64_t queues = 0;
  std::vector<PageLocation> pages;
  for (const auto& [id, queue] : recovered_.queues) {
    std::uint64_t here = queue.entries.size();
    for (const Page& page : queue.pages) {
      if (page.has_unread()) here += page.count;
      pages.push_back(page.location);
    }
    messages += here;
    queues += here > 0 ? 1 : 0;
  }
  recovered_.queues.clear();
  claimed_.store(true);
  worker_.post([this, pages = std::move(pages)] {
    for (const PageLocation& page : pages) segments_.release(page);
  });
  // The previous run may have left sparse files, and only a saved state leads to a compaction.
  // On a full disk, that state would use up the reserve.
  const std::uint64_t slack = options_.compaction_slack_bytes;
  if (segments_.bytes_on_disk() > slack && segments_.has_free_space(slack)) save_state(true);
  return {messages, queues};
}

std::unique_ptr<QueueStore> Store::make_queue_store(
    std::function<void(std::function<void()>)> post) {
  QueueStore::Parts parts;
  parts.journal = journal_.get();
  parts.budget = budget_.get();
  parts.worker = &worker_;
  parts.segments = &segments_;
  parts.clock = &clock_;
  parts.store_clock = store_clock_.get();
  parts.post = std::move(post);
  parts.segment_bytes = options_.segment_bytes;
  parts.compaction_slack_bytes = options_.compaction_slack_bytes;
  parts.state_step = options_.state_step;
  parts.on_damage = options_.on_damage;
  parts.on_disk_error = [this](const DiskError& error) { take_error(error); };
  return std::make_unique<QueueStore>(std::move(parts));
}

void Store::set_loops(std::vector<QueueStore*> loops,
                      std::vector<std::function<void(std::function<void()>)>> posts) {
  loops_ = std::move(loops);
  posts_ = std::move(posts);
}

void Store::fail(const std::string& what) {
  if (!failed_.exchange(true)) options_.on_failed(what);
}

void Store::take_error(const DiskError& error) {
  if (error.no_space()) {
    options_.on_disk_trouble(error.what);
  } else {
    fail(error.what);
  }
}

void Store::post_save(Wish wish) {
  if (save_posted_.exchange(true)) return;
  worker_.post([this, wish] {
    // In this order, journal_overflows() sees no gap.
    begin_saving(wish);
    save_posted_.store(false);
  });
}

void Store::shrink_journal() {
  budget_->give_back_space();
  const auto needed = static_cast<std::uint64_t>(std::max<std::int64_t>(Message::bytes_alive(), 0));
  std::uint64_t closed = 0;
  for (const Journal::FileInfo& file : journal_->closed_files()) closed += file.bytes;
  if (closed == 0 || saving_ || save_posted_) return;
  const bool is_sparse = needed <= kShrinkBytes && 2 * needed < closed;
  if (!is_sparse && !budget_->is_short()) return;
  // On a full disk each state borrows from the reserve, so it is not repeated while nothing
  // changes.
  const std::uint64_t seen = journal_->written() + (closed << 32) - budget_->claimed();
  if (shrunk_at_.exchange(seen) != seen || !budget_->is_full()) post_save({true, is_sparse});
}

void Store::release_large_move(std::uint64_t claimed_bytes) {
  // Files are deleted oldest first, and the messages of that file need room to leave it. If moves
  // took that room, no consumer could free the files that they have filled.
  if (budget_->sets_space_aside() && (is_journal_long() || budget_->is_short())) {
    needs_later_state_ = true;
    post_save({true});
  }
  budget_->release(claimed_bytes);
  budget_->give_back_space();
}

bool Store::journal_overflows() const {
  return (save_posted_ || saving_) && (is_shrinking_ || is_journal_long());
}

bool Store::is_journal_long() const {
  const std::int64_t length = static_cast<std::int64_t>(journal_->written()) - journal_begin_;
  return length > static_cast<std::int64_t>(options_.journal_bytes + journal_extra_ +
                                            options_.journal_file_bytes);
}

void Store::note_journal_length() {
  std::uint64_t closed = 0;
  for (const Journal::FileInfo& file : journal_->closed_files()) closed += file.bytes;
  journal_begin_ =
      static_cast<std::int64_t>(journal_->written()) - static_cast<std::int64_t>(closed);
}

void Store::begin_saving(Wish wish) {
  const std::uint32_t current = journal_->current_file();
  if (saving_ || failed_ || !claimed_ || loops_.empty()) return;
  if (!needs_later_state_.exchange(false) && !wish.always && current == saved_file_) return;
  std::vector<Journal::FileInfo> files = journal_->closed_files();
  std::uint64_t bytes = 0;
  for (const Journal::FileInfo& file : files) bytes += file.bytes;
  retire_up_to_ = 0;
  std::size_t left = files.size();
  for (const Journal::FileInfo& file : files) {
    const bool fits =
        bytes + options_.journal_file_bytes <= options_.journal_bytes + journal_extra_;
    const bool few = left <= kFilesMax + journal_extra_ / options_.journal_file_bytes;
    if (fits && few && !wish.shrink) break;
    bytes -= std::min(bytes, file.bytes);
    --left;
    retire_up_to_ = file.name.number;
  }
  // All that these files hold is known to the loops when they are asked.
  closed_up_to_ = files.empty() ? 0 : files.back().name.number;
  saving_ = true;
  // The messages of several files might not fit, and then none of these could go.
  is_shrinking_ = budget_->is_short() && !files.empty();
  if (is_shrinking_) retire_up_to_ = files.front().name.number;
  saved_file_ = current;
  // Acknowledgements stand in those files before the queue's loop hears of them. Once every loop
  // has ended a turn and begun another they are on their way to it, before it is asked.
  turns_missing_ = loops_.size();
  for (const auto& post : posts_) {
    post([this, &post] {
      post([this] {
        worker_.post([this] {
          if (--turns_missing_ == 0) collect();
        });
      });
    });
  }
}

void Store::collect() {
  states_.clear();
  states_missing_ = loops_.size();
  first_unmeasured_segment_ = segments_.next_number();
  // What all loops append again must leave room in the journal, or it would have to go on from
  // there at once.
  const std::uint64_t room = is_shrinking_ ? options_.journal_file_bytes
                                           : options_.journal_bytes - options_.journal_file_bytes;
  const std::uint64_t rewrite_bytes =
      std::min<std::uint64_t>(options_.rewrite_bytes, room / kRewritePart / loops_.size());
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    posts_[i]([this, loop = loops_[i], up_to = retire_up_to_, rewrite_bytes] {
      loop->collect_state(up_to, rewrite_bytes, [this](QueueStore::State state) {
        auto shared = std::make_shared<QueueStore::State>(std::move(state));
        worker_.post([this, shared] { state_collected(std::move(*shared)); });
      });
    });
  }
}

void Store::state_collected(QueueStore::State state) {
  states_.push_back(std::move(state));
  if (--states_missing_ == 0) finish_saving();
}

void Store::finish_saving() {
  std::uint64_t bound = 0;
  SegmentUse use;
  for (const QueueStore::State& state : states_) {
    bound += state.bytes_bound_to_journal;
    for (const auto& [segment, bytes] : state.segment_use) use[segment] += bytes;
  }
  journal_extra_ = 2 * bound;
  write_state();
  note_journal_length();
  if (!failed_) plan_compaction(use);
  if (is_shrinking_) {
    const std::vector<Journal::FileInfo> files = journal_->closed_files();
    if (!files.empty() && files.front().name.number > retire_up_to_) post_save({true});
  }
  if (needs_later_state_) post_save({true});
  saving_ = false;
  give_turns();
}

void Store::plan_compaction(const SegmentUse& use) {
  PageCompaction::Plan plan{
      segments_.choose_sparse(use, first_unmeasured_segment_, options_.compaction_slack_bytes)};
  plan.start_at = compact_at_ =
      plan.segments.empty() ? kNever
                            : std::min(compact_at_, clock_.now_ms() + options_.compaction_delay_ms);
  // These do not wait, because a busy journal can add several of them each second.
  if (const std::vector<std::uint32_t> underused = segments_.underused(); !underused.empty()) {
    if (plan.start_at > clock_.now_ms()) plan = {};
    plan.segments.insert(plan.segments.end(), underused.begin(), underused.end());
  }
  if (plan.segments.empty()) return;
  for (std::size_t i = 0; i < loops_.size(); ++i)
    posts_[i]([loop = loops_[i], plan] { loop->compaction().follow(plan); });
}

void Store::give_turns() {
  for (const auto& post : posts_) post([] {});
}

void Store::postpone_state(const DiskError& error) {
  for (QueueStore::State& state : states_) {
    std::move(state.gone.begin(), state.gone.end(), std::back_inserter(gone_unsaved_));
  }
  states_.clear();
  take_error(error);
}

void Store::write_state() {
  SavedState saved;
  saved.number = ++state_number_;
  saved.next_segment = segments_.next_number();
  saved.format = std::max(segments_.format(), journal_->format());
  std::vector<std::string> queue_states;
  std::uint32_t retire = closed_up_to_;
  for (QueueStore::State& state : states_) {
    saved.format = std::max(saved.format, state.format);
    retire = std::min(retire, state.oldest_needed - 1);
    std::move(state.queue_states.begin(), state.queue_states.end(),
              std::back_inserter(queue_states));
  }
  if (saved.format >= kTrailerFormat) journal_->raise_format(saved.format);
  // In this order: the current file may be closed any moment.
  const std::uint32_t current = journal_->current_file();
  const std::vector<Journal::FileInfo> files = journal_->closed_files();
  saved.journal_first = files.empty() ? current : files.front().name.number;
  saved.journal_first = std::max(saved.journal_first, retire + 1);
  // A state must not know of anything that the journal could still lose.
  if (!journal_->sync()) {
    if (const auto failure = journal_->failure()) return fail(*failure);
    return postpone_state(disk_error("sync", "the journal", ENOSPC));
  }
  // A loop that wanted to sync meanwhile waits for this one to end.
  give_turns();
  saved.synced = journal_->synced();
  if (journal_->may_use_format(kSharedBodyFormat, /*is_urgent=*/true))
    saved.clock = store_clock_->now();
  // Segments may go once no state on the disk speaks of their pages.
  const auto save = [&] { return store::save_state(disk_, saved, queue_states, options_.random); };
  const auto settle = [&]() -> DiskFailure {
    auto error = save();
    // Nothing is freed without a state.
    if (error && error->disk_full()) {
      std::uint64_t bytes = 0;
      for (const std::string& payload : queue_states) bytes += 2 * payload.size();
      journal_->reserve().lend(Reserve::For::kState, bytes, [&] {
        error = save();
        return !error || !error->disk_full();
      });
    }
    if (error) return error;
    for (const QueueStore::State& state : states_) {
      for (const PageLocation& page : state.gone) segments_.release(page);
    }
    states_.clear();
    for (const PageLocation& page : std::exchange(gone_unsaved_, {})) segments_.release(page);
    if (error = segments_.remove_unneeded(); error) return error;
    return journal_->retire(retire, std::bind_front(&Segments::take_over, &segments_));
  };
  if (const auto error = settle()) return postpone_state(*error);
  // Another program may be filling the disk, and would take the space that has just been freed.
  if (budget_->is_full()) journal_->prepare();
  journal_->note_saved(saved.number);
  report_format(saved.format);
}

}  // namespace leveret::queue::store
