#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "server/ha/replication/environment.h"
#include "server/ha/replication/log_files.h"

namespace leveret::replication {

// The entries that a replica has. A change shows at once, and goes to the disk with the next
// flush(): one sync for all that has come while the last one ran.
class EntryLog {
 public:
  // Blocks; see open_log().
  EntryLog(const Environment& env, const LogId& checkpoint);

  // The entry in front of the first.
  const LogId& base() const { return base_; }
  const LogId& last() const { return entries_.empty() ? base_ : entries_.back().entry.log_id; }
  // REQUIRES: base < index <= last.
  const LoggedEntry& at(std::uint64_t index) const { return entries_[index - base_.index - 1]; }
  const std::deque<LoggedEntry>& entries() const { return entries_; }
  // Empty: outside of base to last.
  std::optional<std::uint64_t> term_of(std::uint64_t index) const;
  bool has(const LogId& log_id) const { return term_of(log_id.index) == log_id.term; }
  // Of the payloads, as far as the log goes back.
  std::uint64_t bytes_after(std::uint64_t index) const;
  std::uint64_t durable() const { return durable_; }
  // As the start found it.
  std::uint64_t stored_commit() const { return stored_commit_; }
  // Not empty: damage has taken entries up to there that had been durable, and they are not back.
  const std::optional<LogId>& lost() const { return lost_; }
  // The highest index that this log has, or has lost.
  std::uint64_t highest_index() const {
    return std::max(last().index, lost_.value_or(LogId()).index);
  }
  // How long the disk has been at its present work.
  MonotonicMs busy_for() const { return busy_since_ ? env_.clock.now_ms() - *busy_since_ : 0; }

  // How many files have been begun behind that entry.
  std::size_t files_after(std::uint64_t index) const;

  // The entries behind `after`, up to `up_to` or until they have `bytes_max`.
  std::vector<LoggedEntry> run(std::uint64_t after, std::uint64_t up_to,
                               std::uint64_t bytes_max = UINT64_MAX) const;
  static bool is_in_memory(const std::vector<LoggedEntry>& run);
  // Empty: the entries have left the log meanwhile.
  using Loaded = std::optional<std::vector<Entry>>;
  // Loads the payloads on the read worker. The callbacks run in the order of the calls.
  void read(std::vector<LoggedEntry> run, std::function<void(Loaded)> done) const;

  // Another node knows that this log once had that committed entry.
  void note_lost(const LogId& log_id);
  // For a warm standby, whose log begins again with each image. Terms of a single broker are
  // random, so a note from an earlier log would otherwise count as lost entries for ever.
  void forget_lost() {
    lost_.reset();
    syncs_mark_ = true;
  }
  // In place of the one with its index and all behind that, if there are any.
  void append(const Entry& entry, std::uint64_t commit);
  void reset(const LogId& base);
  // Forgets the files that have nothing behind that entry.
  void compact(std::uint64_t up_to);
  // Other work for the log's worker, in order with the entries.
  void add_job(std::function<void()> job) { jobs_.push_back(std::move(job)); }
  // done() runs when all up to now is durable.
  void flush(std::function<void()> done);
  // Lets the note of how far the log is durable outlive a power cut. Now and then.
  void sync_durable_mark();

 private:
  void truncate_from(std::uint64_t from);
  void begin_file();
  void start_jobs();
  void note_durable(const LogId& written);
  LogId durable_mark() const { return std::max(last(), lost_.value_or(LogId())); }

  const Environment& env_;
  LogWriter writer_;  // the worker's
  LogId base_;
  std::deque<LoggedEntry> entries_;
  std::deque<LogFile> files_;
  std::uint32_t next_number_ = 0;
  std::uint64_t file_end_ = 0;  // 0: the next entry begins a file
  std::uint64_t stored_commit_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t uncached_ = 0;  // no entry up to this index has its payload in memory
  std::optional<LogId> lost_;
  std::uint64_t synced_mark_ = 0;
  bool syncs_mark_ = false;
  std::vector<std::function<void()>> jobs_;
  std::vector<std::function<void()>> waiting_;
  std::optional<MonotonicMs> busy_since_;
  // Counts cuts and resets: what the worker was given before one may be gone when it is durable.
  std::uint64_t truncations_ = 0;
};

}  // namespace leveret::replication
