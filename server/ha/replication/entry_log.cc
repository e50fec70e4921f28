#include "server/ha/replication/entry_log.h"

#include <algorithm>
#include <utility>

#include "protocol/base/assert.h"

namespace leveret::replication {

EntryLog::EntryLog(const Environment& env, const LogId& checkpoint)
    : env_(env), writer_(env.disk, env.sizes.log_file) {
  RecoveredLog found = open_log(env.disk, checkpoint);
  base_ = found.base;
  entries_ = std::move(found.entries);
  for (LoggedEntry& logged : entries_) logged.received_at = env.clock.now_ms();
  files_ = std::move(found.files);
  next_number_ = found.next_number;
  durable_ = uncached_ = last().index;
  stored_commit_ = std::min(found.commit, durable_);
  if (found.synced > last()) lost_ = found.synced;
}

std::optional<std::uint64_t> EntryLog::term_of(std::uint64_t index) const {
  if (index < base_.index || index > last().index) return std::nullopt;
  return index == base_.index ? base_.term : at(index).entry.log_id.term;
}

std::uint64_t EntryLog::bytes_after(std::uint64_t index) const {
  index = std::max(index, base_.index);
  if (index >= last().index) return 0;
  const LoggedEntry& next = at(index + 1);
  return entries_.back().bytes_up_to - next.bytes_up_to + next.size;
}

std::size_t EntryLog::files_after(std::uint64_t index) const {
  const auto is_later = [index](const LogFile& file) { return file.before.index >= index; };
  return static_cast<std::size_t>(std::count_if(files_.begin(), files_.end(), is_later));
}

void EntryLog::append(const Entry& entry, std::uint64_t commit) {
  const std::uint64_t index = entry.log_id.index;
  LEVERET_ASSERT(index > base_.index && index <= last().index + 1);
  if (index <= last().index) truncate_from(index);
  const std::uint64_t size = entry.payload->size();
  if (file_end_ == 0 || file_end_ + logged_bytes(size) > env_.sizes.log_file) begin_file();
  const std::uint64_t before = entries_.empty() ? 0 : entries_.back().bytes_up_to;
  entries_.push_back({entry, size, files_.back().salt, file_end_, before + size,
                      env_.clock.now_ms(), fingerprint_of(*entry.payload)});
  file_end_ += logged_bytes(size);
  add_job([this, logged = entries_.back(), known = std::min(commit, index)] {
    writer_.append(logged, known);
  });
}

void EntryLog::begin_file() {
  files_.push_back({{queue::store::FileKind::kJournal, next_number_++, env_.random()}, last()});
  file_end_ = logged_bytes(0);
  add_job([this, file = files_.back()] { writer_.begin(file); });
}

void EntryLog::truncate_from(std::uint64_t from) {
  const LoggedEntry first = at(from);
  std::vector<LogFile> later;
  while (files_.back().salt != first.file) {
    later.push_back(files_.back());
    files_.pop_back();
  }
  entries_.resize(from - base_.index - 1);
  file_end_ = 0;
  durable_ = std::min(durable_, from - 1);
  uncached_ = std::min(uncached_, from - 1);
  ++truncations_;
  add_job([this, first, later, note = durable_mark()] {
    writer_.sync();
    // The mark is lowered first, so that a start does not mistake the removed entries for lost
    // ones.
    writer_.write_durable_mark(note, /*durably=*/true);
    writer_.truncate_from(first, later);
  });
}

void EntryLog::reset(const LogId& base) {
  base_ = base;
  entries_.clear();
  files_.clear();
  file_end_ = 0;
  durable_ = uncached_ = base.index;
  ++truncations_;
  add_job([this] { writer_.remove_all(); });
}

void EntryLog::compact(std::uint64_t up_to) {
  std::vector<LogFile> old;
  while (files_.size() > 1 && files_[1].before.index <= std::min(up_to, durable_)) {
    old.push_back(files_.front());
    files_.pop_front();
  }
  if (old.empty()) return;
  const LogId base = files_.front().before;
  entries_.erase(entries_.begin(),
                 entries_.begin() + static_cast<std::ptrdiff_t>(base.index - base_.index));
  base_ = base;
  uncached_ = std::max(uncached_, base.index);
  add_job([this, old] { writer_.retire(old); });
  flush([] {});
}

void EntryLog::sync_durable_mark() {
  if (synced_mark_ == durable_) return;
  synced_mark_ = durable_;
  syncs_mark_ = true;
  flush([] {});
}

void EntryLog::flush(std::function<void()> done) {
  waiting_.push_back(std::move(done));
  if (!busy_since_) start_jobs();
}

void EntryLog::start_jobs() {
  busy_since_ = env_.clock.now_ms();
  env_.run(
      env_.log_worker,
      [this, jobs = std::exchange(jobs_, {}), note = durable_mark(),
       durably = std::exchange(syncs_mark_, false)] {
        for (const auto& job : jobs) job();
        writer_.sync();
        writer_.write_durable_mark(note, durably);
      },
      [this, written = last(), truncations = truncations_, waiting = std::exchange(waiting_, {})] {
        if (truncations == truncations_) note_durable(written);
        for (const auto& done : waiting) done();
        longest_write_ms_ = std::max(busy_for(), longest_write_ms_ / 2);
        busy_since_.reset();
        if (!waiting_.empty()) start_jobs();
      });
}

void EntryLog::note_durable(const LogId& written) {
  durable_ = written.index;
  if (lost_ && written >= *lost_) lost_.reset();
  while (uncached_ < durable_ && bytes_after(uncached_ + 1) > env_.sizes.cache) {
    Entry& entry = entries_[uncached_ - base_.index].entry;
    ++uncached_;
    if (entry.type != Entry::Type::kMembers) entry.payload = nullptr;
  }
}

void EntryLog::note_lost(const LogId& log_id) {
  if (log_id > durable_mark()) lost_ = log_id;
}

std::vector<LoggedEntry> EntryLog::run(std::uint64_t after, std::uint64_t up_to,
                                       std::uint64_t bytes_max) const {
  std::vector<LoggedEntry> entries;
  std::uint64_t bytes = 0;
  for (std::uint64_t index = after + 1; index <= up_to && bytes < bytes_max; ++index) {
    entries.push_back(at(index));
    bytes += logged_bytes(at(index).size);
  }
  return entries;
}

bool EntryLog::is_in_memory(const std::vector<LoggedEntry>& run) {
  return std::all_of(run.begin(), run.end(),
                     [](const LoggedEntry& logged) { return logged.entry.payload != nullptr; });
}

void EntryLog::read(std::vector<LoggedEntry> run, std::function<void(Loaded)> done) const {
  const auto loaded = std::make_shared<Loaded>();
  const auto problem = std::make_shared<std::string>();
  const auto wanted = std::make_shared<const std::vector<LoggedEntry>>(std::move(run));
  const auto load = [&disk = env_.disk, wanted, loaded, problem] {
    try {
      *loaded = load_entries(disk, *wanted);
    } catch (const ReplicaError& error) {
      *problem = error.what();
    }
  };
  env_.run(env_.read_worker, load,
           [this, wanted, loaded, problem, truncations = truncations_, done = std::move(done)] {
             // A truncation or a compaction may have removed the file meanwhile, which is not
             // damage.
             if (!*loaded && truncations == truncations_ &&
                 wanted->front().entry.log_id.index > base_.index)
               throw ReplicaError(*problem);
             done(std::move(*loaded));
           });
}

}  // namespace leveret::replication
