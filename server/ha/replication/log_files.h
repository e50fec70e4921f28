#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "protocol/base/clock.h"
#include "queue/store/file_name.h"
#include "server/ha/replication/entry.h"
#include "server/ha/replication/files.h"

// The log on the disk; README.md draws the bytes. All of it blocks, and throws ReplicaError.

namespace leveret::replication {

// Both say how far the log has been durable. The first is written after each sync and not synced
// itself, so a power cut may take it; the second is synced, now and then.
inline constexpr const char* kSyncedFile = "replica.synced";
inline constexpr const char* kSecuredFile = "replica.secured";

struct LogFile {
  std::string name() const;

  queue::store::FileName salt;  // with the number
  LogId before;                 // the entry in front of its first
};

struct LoggedEntry {
  Entry entry;  // its payload may be null once it is durable, but not that of kMembers
  std::uint64_t size = 0;
  queue::store::FileName file;
  std::uint64_t offset = 0;
  std::uint64_t bytes_up_to = 0;  // of all payloads since the start, with this one
  MonotonicMs received_at = 0;
  std::uint32_t fingerprint = 0;  // see fingerprint_of()
};

// A checksum of the beginning and the end of a payload. Never 0.
std::uint32_t fingerprint_of(std::string_view payload);

// Reads the payloads that are not in memory, with one pass over each file. The entries are
// consecutive. Any thread.
std::vector<Entry> load_entries(Disk& disk, std::span<const LoggedEntry> run);

// Loads the entries behind `after` a few megabytes at a time.
void for_each_entry(Disk& disk, const std::deque<LoggedEntry>& log, std::uint64_t after,
                    const std::function<void(const Entry&)>& visit);

// Of the record of an entry with such a payload. A file begins with an empty one.
std::uint64_t logged_bytes(std::uint64_t payload);

struct RecoveredLog {
  const LogId& last() const { return entries.empty() ? base : entries.back().entry.log_id; }

  LogId base;  // the entry in front of the first
  std::deque<LoggedEntry> entries;
  std::deque<LogFile> files;
  std::uint32_t next_number = 1;
  std::uint64_t commit = 0;
  LogId synced;  // the log has been durable up to there, at least
};

// Reads the log as far as it is valid. It begins with the file that has the checkpoint, or with up
// to four earlier files that were not retired. Changes nothing.
RecoveredLog read_log(Disk& disk, const LogId& checkpoint);
// Also makes that part durable, and removes all other files of the log.
RecoveredLog open_log(Disk& disk, const LogId& checkpoint);

// Used by one thread at a time.
class LogWriter {
 public:
  LogWriter(Disk& disk, std::uint64_t file_bytes) : disk_(disk), file_bytes_(file_bytes) {}

  void begin(const LogFile& file);
  // `commit` stands in the same record, so that no entry is ever found without it.
  void append(const LoggedEntry& logged, std::uint64_t commit);
  // The entry goes with all behind it, and so do these files. begin() comes next.
  void truncate_from(const LoggedEntry& first, const std::vector<LogFile>& later);
  // Some are kept to be written over, which spares syncs the file system's notes of new space.
  void retire(const std::vector<LogFile>& files);
  // begin() comes next.
  void remove_all();
  void sync();
  // For RecoveredLog::synced.
  void write_durable_mark(const LogId& log_id, bool durably);

 private:
  Disk& disk_;
  const std::uint64_t file_bytes_;
  std::unique_ptr<File> file_;
  std::unique_ptr<File> note_;
  std::vector<LogFile> spares_;
  bool unsynced_ = false;
};

}  // namespace leveret::replication
