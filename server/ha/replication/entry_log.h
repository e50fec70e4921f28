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

// The log of a replica. A change is visible at once, and is written with the next flush(). All
// changes that arrive during one sync share the next one. Only the replica's thread uses it.
//
// base().index <= durable() <= last().index always holds.
class EntryLog {
 public:
  // Blocks while it reads the log; see open_log().
  EntryLog(const Environment& env, const LogId& checkpoint);

  // The entry before the first one that the log has.
  const LogId& base() const { return base_; }
  const LogId& last() const { return entries_.empty() ? base_ : entries_.back().entry.log_id; }
  // REQUIRES: base < index <= last.
  const LoggedEntry& at(std::uint64_t index) const { return entries_[index - base_.index - 1]; }
  const std::deque<LoggedEntry>& entries() const { return entries_; }
  // Returns nothing if the index is below base() or above last().
  std::optional<std::uint64_t> term_of(std::uint64_t index) const;
  bool has(const LogId& log_id) const { return term_of(log_id.index) == log_id.term; }
  // The size of the payloads after that index, as far as the log still has them.
  std::uint64_t bytes_after(std::uint64_t index) const;
  std::uint64_t durable() const { return durable_; }
  // The commit index that was found in the log at the start.
  std::uint64_t stored_commit() const { return stored_commit_; }
  // If set, the entries up to this one were once durable, are missing now, and have not come back
  // yet.
  const std::optional<LogId>& lost() const { return lost_; }
  // The highest index that this log has, or has lost.
  std::uint64_t highest_index() const {
    return std::max(last().index, lost_.value_or(LogId()).index);
  }
  // How long the current write and sync have been running.
  MonotonicMs busy_for() const { return busy_since_ ? env_.clock.now_ms() - *busy_since_ : 0; }
  // The longest of the recent writes, including the current one.
  MonotonicMs write_ms() const { return std::max(busy_for(), longest_write_ms_); }

  // How many log files begin after that entry.
  std::size_t files_after(std::uint64_t index) const;

  // Returns the entries from `after` + 1 to `up_to`, and stops early once they reach `bytes_max`.
  std::vector<LoggedEntry> run(std::uint64_t after, std::uint64_t up_to,
                               std::uint64_t bytes_max = UINT64_MAX) const;
  static bool is_in_memory(const std::vector<LoggedEntry>& run);
  // Empty if the entries have been removed from the log meanwhile.
  using Loaded = std::optional<std::vector<Entry>>;
  // Loads the payloads on the read worker. The callbacks run in the order of the calls.
  void read(std::vector<LoggedEntry> run, std::function<void(Loaded)> done) const;

  // Records that, according to another node, this log once had that committed entry.
  void note_lost(const LogId& log_id);
  // A warm standby calls this when it restarts its log for a snapshot. A single broker's terms are
  // random, so the mark of an earlier log could otherwise count as lost entries forever.
  void forget_lost() {
    lost_.reset();
    syncs_mark_ = true;
  }
  // If the log has an entry with that index, it is replaced, and all later entries are removed.
  // `commit` is stored with the entry.
  void append(const Entry& entry, std::uint64_t commit);
  void reset(const LogId& base);
  // Removes the log files that hold no entry after that index.
  void compact(std::uint64_t up_to);
  // Queues other work for the log's worker. It runs with the next flush(), in order with the
  // entries.
  void add_job(std::function<void()> job) { jobs_.push_back(std::move(job)); }
  // done() runs when all earlier changes and jobs are durable.
  void flush(std::function<void()> done);
  // Syncs the mark that says how far the log is durable, so that it survives a power cut. The owner
  // calls this about once a second.
  void sync_durable_mark();

 private:
  void truncate_from(std::uint64_t from);
  void begin_file();
  void start_jobs();
  void note_durable(const LogId& written);
  LogId durable_mark() const { return std::max(last(), lost_.value_or(LogId())); }

  const Environment& env_;
  LogWriter writer_;  // only the log's worker uses it
  LogId base_;
  std::deque<LoggedEntry> entries_;
  std::deque<LogFile> files_;
  std::uint32_t next_number_ = 0;
  std::uint64_t file_end_ = 0;  // 0 if the next entry begins a new file
  std::uint64_t stored_commit_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t uncached_ = 0;  // no entry up to this index has its payload in memory
  std::optional<LogId> lost_;
  std::uint64_t synced_mark_ = 0;
  bool syncs_mark_ = false;
  std::vector<std::function<void()>> jobs_;
  std::vector<std::function<void()>> waiting_;
  std::optional<MonotonicMs> busy_since_;
  MonotonicMs longest_write_ms_ = 0;  // it is halved with each write
  // Counts truncations and resets. Entries that the worker was given before one of them may no
  // longer be in the log when their sync completes.
  std::uint64_t truncations_ = 0;
};

}  // namespace leveret::replication
