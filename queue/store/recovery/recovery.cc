#include "queue/store/recovery/recovery.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/selection/retry_waits.h"
#include "queue/store/checks/page_checks.h"
#include "queue/store/checks/salvage.h"
#include "queue/store/read_outcome.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/recovery/alive_messages.h"
#include "queue/store/recovery/commit_chains.h"
#include "queue/store/recovery/interleaved_pages.h"
#include "queue/store/recovery/recovery_sync.h"
#include "queue/store/recovery/replayed_queue.h"
#include "queue/store/recovery/unfinished.h"
#include "queue/store/settled_ahead.h"

namespace leveret::queue::store {
namespace {

// How often progress is told: a few milliseconds' work.
constexpr std::uint64_t kReportBytes = 4u << 20;

class Recovery {
 public:
  Recovery(Disk& disk, Segments& segments, const RecoveryOptions& options)
      : disk_(disk), segments_(segments), options_(options) {}

  DiskResult<Recovered> run();

 private:
  void check_access(const std::vector<FileName>& files);
  void load(const std::vector<FileName>& files);
  void replay(const std::vector<FileName>& files);
  void replay_file(const FileName& name);
  void judge();
  void tell_flaws(const std::vector<Damage>& flaws) const;
  // From its beginning.
  bool has_whole_journal() const {
    return !replayed_.empty() && replayed_.front().name.number == 1;
  }
  void drop_orphans();
  void apply(const RecordReader::Record& record, std::uint32_t file);
  void apply_message(const RecordReader::Record& record, std::uint32_t file);
  void settle(StoreId queue, std::uint64_t first, std::uint64_t count);
  void apply_return(const ReturnNote& returned);
  void use_spare_copies(const std::vector<FileName>& files);
  void take_spares_from_journal();
  void take_spares_from_segments(const std::vector<FileName>& files);
  void build();
  void restore_retry_times();
  void read_alive();
  void sort_pages(ReplayedQueue* queue);
  DiskFailure clean_up(const std::vector<FileName>& files);
  void note(const Damage& damage) { result_.damages.push_back(damage); }
  void note_read_error(const DiskFailure& error);
  void report_progress(std::uint64_t bytes);

  Disk& disk_;
  Segments& segments_;
  const RecoveryOptions& options_;
  Recovered result_;
  bool state_damaged_ = false;
  std::uint32_t state_number_ = 0;
  std::uint32_t journal_first_ = 0;
  std::unordered_map<StoreId, ReplayedQueue> queues_;
  std::vector<Damage> state_damages_;
  std::vector<ReplayedFile> replayed_;
  std::optional<JournalPlace> hole_;  // the last that was found
  JournalNotes notes_;
  JournalPlace state_synced_;
  Unfinished unfinished_{disk_, notes_, options_.clean_up, &result_};
  // Messages that stand behind a hole in the journal as appended again, but not where they were
  // appended first.
  struct Orphan {
    QueueSeq place;
    JournalPlace stands;
    std::uint64_t bytes = 0;
    JournalPlace hole;
  };
  std::vector<Orphan> orphans_;
  CommitChains chains_;
  SettledAhead ahead_;
  std::vector<QueueSeq> rewritten_after_ack_;
  MessageRecord message_;
  std::vector<SettleRun> settles_;
  std::uint64_t bytes_total_ = 0;
  std::uint64_t bytes_done_ = 0;
};

void Recovery::report_progress(std::uint64_t bytes) {
  bytes_done_ += bytes;
  if (options_.progress) options_.progress(bytes_done_, bytes_total_);
}

void Recovery::note_read_error(const DiskFailure& error) {
  if (!error || !error->may_pass()) return;
  result_.read_errors.push_back(*error);
  if (result_.refusal || !(options_.clean_up || error->shut_out())) return;
  result_.refusal = unreadable_at_start(*error);
  if (!error->used_up()) tell_flaws({{error->file, 0, 0, error->what}});
}

// Such a file would pass for a damaged one, and go when a state without it is saved. Those that the
// broker made while it ran as another user are the usual case.
void Recovery::check_access(const std::vector<FileName>& files) {
  const auto mode = options_.clean_up ? Disk::OpenMode::kReadWrite : Disk::OpenMode::kRead;
  for (const FileName& file : files) {
    const auto opened = disk_.open(file.text(), mode);
    if (!opened && opened.error().shut_out()) return note_read_error(opened.error());
  }
}

void Recovery::load(const std::vector<FileName>& files) {
  LoadedState loaded =
      load_state(disk_, files, [this](const Damage& damage) { state_damages_.push_back(damage); });
  if (loaded.newer_version) {
    result_.refusal = loaded.newer_file + " has format version " +
                      std::to_string(*loaded.newer_version) + ", this Leveret reads up to " +
                      std::to_string(kFormatVersion);
    return;
  }
  note_read_error(loaded.read_error);
  result_.state_incomplete = loaded.incomplete;
  state_damaged_ = loaded.damaged || loaded.state.number == 0;
  state_number_ = loaded.state.number;
  notes_.synced = state_synced_ = loaded.state.synced;
  result_.clock = loaded.state.clock;
  result_.state_number = loaded.newest;
  journal_first_ = loaded.state.journal_first;
  for (const FileName& file : files) segments_.adopt(file, loaded.state.format);
  if (loaded.state.format >= kTrailerFormat) result_.journal_format = loaded.state.format;
  segments_.set_next_number(loaded.state.next_segment);
  std::set<std::uint32_t> missing;
  for (QueueState& state : loaded.state.queues) {
    ReplayedQueue& queue = queues_[state.queue];
    queue.last_seq = state.last_seq;
    queue.delivered_up_to = state.delivered_up_to;
    for (Page& page : state.pages) {
      if (!segments_.adopt_page(page.location)) {
        note({"segment " + std::to_string(page.location.segment), page.location.offset,
              page.location.bytes, "the file is missing"});
        continue;
      }
      for (const SharedRecords& records : page.location.shared) {
        if (!segments_.name_of(records.segment) && missing.insert(records.segment).second)
          note({"segment " + std::to_string(records.segment), 0, 0, "the file is missing"});
      }
      queue.pages.push_back(std::move(page));
    }
    std::sort(queue.pages.begin(), queue.pages.end(),
              [](const Page& a, const Page& b) { return a.alive.first() < b.alive.first(); });
    queue.in_journal.resize(queue.pages.size());
    std::uint64_t last = 0;
    for (const Page& page : queue.pages) {
      last = std::max(last, page.alive.last());
      queue.last_seq = std::max(queue.last_seq, last);
      queue.last_so_far.push_back(last);
    }
  }
}

void Recovery::settle(StoreId id, std::uint64_t first, std::uint64_t count) {
  if (const auto found = queues_.find(id); found != queues_.end())
    settle_replayed(found->second, first, count);
}

void Recovery::apply_message(const RecordReader::Record& record, std::uint32_t file) {
  if (!parse_message_record(record.payload, &message_)) return;
  // Other records may come from a release that followed every step of the wall clock.
  std::int64_t& latest = result_.clock.time_ms;
  if (latest != 0 && !message_.info.rewritten && JournalPlace{file, record.offset} >= state_synced_)
    latest = std::max(latest, message_.info.published_wall_ms);
  for (const MessageTarget& target : message_.targets) {
    ReplayedQueue& queue = queues_[target.place.queue];
    const std::uint64_t seq = target.place.seq;
    queue.last_seq = std::max(queue.last_seq, seq);
    // Its loop had not heard yet that it is gone.
    if (ahead_.contains(target.place)) {
      if (message_.info.rewritten) {
        rewritten_after_ack_.push_back(target.place);
        continue;
      }
      // A power cut took the first message with this seq, but not its ack.
      ahead_.forget({target.place, 1});
    }
    if (target.delivered) queue.delivered_up_to = std::max(queue.delivered_up_to, seq);
    if (Page* page = queue.pages.empty() ? nullptr : page_with(queue, seq)) {
      if (!message_.info.rewritten) {
        queue.in_journal[static_cast<std::size_t>(page - queue.pages.data())] = true;
        continue;
      }
      take_from_page(page, seq);
    } else if (message_.info.rewritten && hole_ && !queue.alive.contains(seq)) {
      orphans_.push_back(
          {target.place, {file, record.offset}, record_bytes(record.payload.size()), *hole_});
    }
    queue.alive[seq] = {file, target.delivery_count, record.offset};
    if (message_.info.rewritten) queue.retries.erase(seq);
  }
  const bool is_commit = message_.info.chain.has_value();
  if (is_commit &&
      !chains_.add(message_, {file, record.offset}, record_bytes(record.payload.size())))
    return;
  for (const QueueSeq& settled : message_.settles) {
    settle(settled.queue, settled.seq, 1);
    is_commit ? ahead_.add({settled, 1}) : ahead_.forget({settled, 1});
  }
}

void Recovery::apply_return(const ReturnNote& returned) {
  const auto queue = queues_.find(returned.place.queue);
  if (queue == queues_.end()) return;
  const std::uint64_t seq = returned.place.seq;
  const auto message = queue->second.alive.find(seq);
  Page* page = page_with(queue->second, seq);
  if (page == nullptr && message == queue->second.alive.end()) return;
  queue->second.delivered_up_to = std::max(queue->second.delivered_up_to, seq);
  if (page != nullptr) {
    page->returns[seq] = {returned.retry_after_ms.value_or(-1), returned.delivery_count,
                          /*is_durable=*/true};
    return;
  }
  message->second.delivery_count = returned.delivery_count;
  queue->second.retries[returned.place.seq] = returned.retry_after_ms;
}

void Recovery::apply(const RecordReader::Record& record, std::uint32_t file) {
  switch (record.type) {
    case RecordType::kFileHeader: {
      std::uint32_t version = 0;
      if (check_file_header(record.payload, FileKind::kJournal, &version) ==
          FileHeaderCheck::kNewer) {
        result_.refusal = "journal file " + std::to_string(file) + " has format version " +
                          std::to_string(version) + ", this Leveret reads up to " +
                          std::to_string(kFormatVersion);
      }
      result_.journal_format = std::max(result_.journal_format, version);
      return;
    }
    case RecordType::kMessage:
      return apply_message(record, file);
    case RecordType::kSettle:
      if (!parse_settles(record.payload, &settles_)) return;
      if (const auto returned = parse_return(settles_)) return apply_return(*returned);
      for (const SettleRun& run : settles_) {
        settle(run.first.queue, run.first.seq, run.length);
        ahead_.forget(run);
      }
      return;
    case RecordType::kSettleAhead:
      if (!parse_settles(record.payload, &settles_)) return;
      for (const SettleRun& run : settles_) {
        settle(run.first.queue, run.first.seq, run.length);
        ahead_.add(run);
      }
      return;
    case RecordType::kMark: {
      DeliveryMark mark;
      if (parse_mark(record.payload, &mark)) queues_[mark.queue].delivered_up_to = mark.up_to;
      return;
    }
    case RecordType::kClock:
      if (const auto clock = parse_clock(record.payload))
        result_.clock = {clock->offset_ms, std::max(result_.clock.time_ms, clock->time_ms)};
      return;
    case RecordType::kSynced:
    case RecordType::kClosed:
    case RecordType::kSaved:
      return notes_.take(record.type, record.payload);
    case RecordType::kState:
    case RecordType::kQueueState:
    case RecordType::kEnd:
    case RecordType::kChunk:
    case RecordType::kEntry:
    case RecordType::kFiller:
      return;
  }
}

void Recovery::replay_file(const FileName& name) {
  auto file = disk_.open(name.text(), Disk::OpenMode::kRead);
  const auto size = file ? (*file)->size() : file.error();
  if (!size) {
    note_read_error(size.error());
    return note({name.text(), 0, 0, size.error().what});
  }
  ReplayedFile& replayed = replayed_.emplace_back();
  replayed.name = name;
  replayed.size = *size;
  RecordReader reader(**file, name, 0, *size, [&](const Damage& damage) {
    replayed.damages.push_back(damage);
    hole_ = {name.number, damage.offset};
  });
  // Most of the newest two files is space that was only allocated.
  reader.set_unwritten_from((*file)->unwritten_from());
  if (options_.clean_up) reader.give_up_after(1);
  std::uint64_t reported = 0;
  while (const auto record = reader.next()) {
    apply(*record, name.number);
    if (result_.refusal) return;
    if (reader.sound_end() - reported >= kReportBytes) {
      report_progress(reader.sound_end() - reported);
      reported = reader.sound_end();
    }
  }
  // The second reading ends with the records.
  report_progress(*size - reported + *size - reader.sound_end());
  replayed.sound_end = reader.sound_end();
  replayed.tail_bytes = reader.tail_bytes();
  note_read_error(reader.read_failure());
  replayed.unreadable = reader.read_failure().has_value();
  if (reader.tail_bytes() > 0) {
    replayed.damages.push_back(
        {name.text(), reader.sound_end(), reader.tail_bytes(),
         replayed.unreadable ? reader.read_failure()->what : "checksum does not match"});
    hole_ = {name.number, reader.sound_end()};
  }
}

void Recovery::replay(const std::vector<FileName>& files) {
  std::vector<FileName> journals;
  for (const FileName& file : files) {
    if (file.kind != FileKind::kJournal) continue;
    result_.next_journal_file = std::max(result_.next_journal_file, file.number + 1);
    if (file.number >= journal_first_) journals.push_back(file);
  }
  std::sort(journals.begin(), journals.end(),
            [](const FileName& a, const FileName& b) { return a.number < b.number; });
  // All of them may have been retired.
  result_.next_journal_file = std::max(result_.next_journal_file, journal_first_);
  for (const FileName& file : journals) {
    if (auto opened = disk_.open(file.text(), Disk::OpenMode::kRead)) {
      if (const auto size = (*opened)->size()) bytes_total_ += 2 * *size;  // see read_alive()
    }
  }
  for (const FileName& file : journals) {
    replay_file(file);
    if (result_.refusal) return;
  }
  tell_flaws(state_damages_);
  for (const ReplayedFile& file : replayed_) tell_flaws(file.damages);
  judge();
}

void Recovery::tell_flaws(const std::vector<Damage>& flaws) const {
  if (options_.on_flaw) std::for_each(flaws.begin(), flaws.end(), options_.on_flaw);
}

// What was damaged before the journal had got to stable storage up to there was never finished.
void Recovery::judge() {
  drop_orphans();
  result_.saved_state = notes_.saved;
  // One that nobody could remove, but that can be read again, is older than the journal goes back.
  state_damaged_ |= state_number_ < notes_.saved;
  result_.state_number = std::max(result_.state_number, notes_.saved);
  // The second copy may be what a crash left of it, or both if the journal still has everything.
  const bool journal_whole = state_number_ == 1 || has_whole_journal();
  for (const Damage& damage : state_damages_) {
    if (state_number_ <= notes_.saved || (state_damaged_ && !journal_whole)) {
      note(damage);
    } else {
      result_.cuts.push_back(damage);
    }
  }
  unfinished_.judge(replayed_, journal_first_);
}

void Recovery::drop_orphans() {
  // A commit is one write, so a sync has covered all of its records or none.
  for (const auto& [place, record, bytes] : chains_.fragments())
    orphans_.push_back({place, record, bytes, record});
  std::map<std::uint32_t, std::map<std::uint64_t, std::uint64_t>> dropped;  // file, offset, bytes
  for (const Orphan& orphan : orphans_) {
    if (!notes_.may_be_unfinished(orphan.hole)) continue;
    const auto queue = queues_.find(orphan.place.queue);
    if (queue == queues_.end()) continue;
    const auto at = queue->second.alive.find(orphan.place.seq);
    if (at == queue->second.alive.end() || at->second.file != orphan.stands.file ||
        at->second.offset != orphan.stands.offset) {
      continue;
    }
    queue->second.alive.erase(at);
    dropped[orphan.stands.file][orphan.stands.offset] = orphan.bytes;
  }
  if (!options_.clean_up) return;
  // They must have gone before the hole that tells on them is closed.
  for (const ReplayedFile& file : replayed_) {
    const auto& records = dropped[file.name.number];
    for (const auto& [offset, bytes] : records)
      unfinished_.fill(file.name, offset, bytes, /*sync=*/offset == records.rbegin()->first);
  }
}

void Recovery::use_spare_copies(const std::vector<FileName>& files) {
  const bool may_lack_pages = !result_.damages.empty() || (state_damaged_ && !has_whole_journal());
  take_spares_from_journal();
  if (may_lack_pages) take_spares_from_segments(files);
}

void Recovery::take_spares_from_journal() {
  // Each queue of a fan-out has its own pages, which together can be far larger than the journal.
  std::uint64_t budget = 4 * result_.journal_bytes;
  std::set<QueueSeq> lost;
  for (const auto& [id, queue] : queues_) {
    for (std::size_t i = 0; i < queue.pages.size() && budget > 0; ++i) {
      const Page& page = queue.pages[i];
      if (!queue.in_journal[i] || page.count == 0 || is_journal_segment(page.location.segment))
        continue;
      budget -= std::min(budget, page.location.total_bytes());
      find_unreadable(segments_, id, page, std::bind_front(&Recovery::note, this), &lost);
    }
  }
  for (const ReplayedFile& file : replayed_) {
    const auto take = [&](std::uint64_t offset, const MessageRecord&, const auto& targets) {
      for (const MessageTarget& target : targets) {
        settle(target.place.queue, target.place.seq, 1);
        queues_[target.place.queue].alive[target.place.seq] = {file.name.number,
                                                               target.delivery_count, offset};
        ++result_.from_spare_copies;
      }
    };
    find_in_journal(disk_, file.name, &lost, take);
  }
}

void Recovery::take_spares_from_segments(const std::vector<FileName>& files) {
  const LoadedState loaded = load_state(disk_, files, [](const Damage&) {});
  note_read_error(loaded.read_error);
  for (auto& [id, found] : salvage_pages(disk_, files, loaded)) {
    ReplayedQueue& queue = queues_[id];
    queue.last_seq = std::max(queue.last_seq, found.last_seq);
    queue.delivered_up_to = std::max(queue.delivered_up_to, found.delivered_up_to);
    for (Page& page : found.pages) {
      segments_.adopt_page(page.location);
      result_.from_spare_copies += page.count;
      queue.pages.push_back(std::move(page));
    }
  }
}

// Pages that hold nothing any more go; the bounds of the others become tight.
void Recovery::sort_pages(ReplayedQueue* queue) {
  std::erase_if(queue->pages, [this](Page& page) {
    if (page.count == 0) {
      result_.gone.push_back(page.location);
      return true;
    }
    page.alive = page.alive.trimmed();
    page.appended = page.alive;
    return false;
  });
  std::sort(queue->pages.begin(), queue->pages.end(),
            [](const Page& a, const Page& b) { return a.alive.first() < b.alive.first(); });
}

void Recovery::build() {
  for (auto& [id, queue] : queues_) {
    RestoredQueue& restored = result_.queues[id];
    restored.last_seq = queue.last_seq;
    restored.delivered_up_to = queue.delivered_up_to;
    sort_pages(&queue);
    restored.pages = std::move(queue.pages);
  }
  for (const QueueSeq& place : rewritten_after_ack_) {
    if (ahead_.contains(place)) result_.queues[place.queue].acks_to_repeat.push_back(place.seq);
  }
  read_alive();
  restore_retry_times();
  std::uint64_t budget = options_.measure_bytes;
  std::uint64_t memory = options_.interleaved_bytes;
  for (auto& [id, restored] : result_.queues) {
    sort_by_seq(&restored.entries);
    if (!options_.read_interleaved) continue;
    InterleavedPages interleaved(segments_, id, &memory,
                                 [this](const Damage& damage) { note(damage); });
    interleaved.read(&restored, &result_.gone);
    note_read_error(interleaved.read_error());
    for (Page& page : restored.pages) measure_page(segments_, id, &page, &budget);
  }
}

void Recovery::restore_retry_times() {
  for (const auto& [id, queue] : queues_) {
    if (queue.retries.empty()) continue;
    for (Entry& entry : result_.queues[id].entries) {
      const auto retry = queue.retries.find(entry.seq.value);
      if (retry == queue.retries.end()) continue;
      // Only the difference is stored, so the origin of the two times does not matter.
      Entry changed{.seq = entry.seq, .message = without_retry_time(entry.message)};
      if (retry->second) write_retry_time(changed, *retry->second);
      entry.message = std::move(changed.message);
    }
  }
}

void Recovery::read_alive() {
  std::unordered_map<StoreId, const AlivePlaces*> alive;
  for (const auto& [id, queue] : queues_) {
    result_.messages += queue.alive.size();
    if (!queue.alive.empty()) alive[id] = &queue.alive;
  }
  AliveMessages found = store::read_alive(
      disk_, result_.journal_files, alive,
      {options_.threads, [this](std::uint64_t bytes) { report_progress(bytes); }});
  for (const DiskError& error : found.read_errors) note_read_error(error);
  for (const Damage& damage : found.damages) {
    note(damage);
    for (Journal::FileInfo& file : result_.journal_files) {
      file.damaged |= file.name.text() == damage.file;
    }
  }
  for (auto& [id, entries] : found.entries) result_.queues[id].entries = std::move(entries);
}

DiskFailure Recovery::clean_up(const std::vector<FileName>& files) {
  // Without the whole state nobody knows which segments are needed. A journal that is there from
  // its beginning has all that they have.
  if (state_damaged_ && !has_whole_journal()) segments_.keep_unneeded();
  for (const FileName& file : files) {
    const bool journal = file.kind == FileKind::kJournal;
    const bool state = file.kind == FileKind::kState;
    if ((journal && file.number < journal_first_) || (state && file.number != state_number_)) {
      const DiskResult<bool> is_taken = segments_.take_over(file, /*is_damaged=*/false);
      if (is_taken && *is_taken) continue;
      const std::string name = file.text();
      if (auto error = unless_lost(disk_, name, is_taken ? disk_.remove(name) : is_taken.error()))
        return error;
    }
  }
  return segments_.remove_unneeded();
}

DiskResult<Recovered> Recovery::run() {
  const auto listed = disk_.list();
  if (!listed) return listed.error();
  std::vector<FileName> files;
  for (const std::string& text : *listed) {
    if (const auto name = FileName::parse(text)) files.push_back(*name);
  }
  check_access(files);
  if (!result_.refusal) load(files);
  if (!result_.refusal) replay(files);
  if (result_.refusal) return std::move(result_);
  if (options_.use_spare_copies) use_spare_copies(files);
  build();
  if (result_.refusal) return std::move(result_);
  tell_flaws(result_.damages);
  if (options_.clean_up) {
    if (auto error =
            make_durable(disk_, files, state_number_, result_.journal_files, notes_.synced))
      return *error;
    // Otherwise the older state and its journal files are all that a power cut would leave.
    if (state_number_ > notes_.saved && !write_state_again(disk_, files, state_number_))
      return std::move(result_);
    // What could not be removed will be removed another time.
    if (const auto error = clean_up(files)) note({"", 0, 0, error->what});
  }
  return std::move(result_);
}

}  // namespace

DiskResult<Recovered> recover(Disk& disk, Segments& segments, const RecoveryOptions& options) {
  return Recovery(disk, segments, options).run();
}

}  // namespace leveret::queue::store
