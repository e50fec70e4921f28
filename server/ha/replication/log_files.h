#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "protocol/base/clock.h"
#include "queue/store/disk/file_name.h"
#include "server/ha/replication/entry.h"
#include "server/ha/replication/files.h"

// The files of the log. README.md describes their format. All functions that take a Disk block, and
// throw ReplicaError.

namespace leveret::replication {

// Both files hold the durable mark, which says how far the log has been durable. The first is
// written after each sync but is not synced itself, so a power cut may undo it. The second is
// synced about once a second.
inline constexpr const char* kSyncedFile = "replica.synced";
inline constexpr const char* kSecuredFile = "replica.secured";

struct LogFile {
  std::string name() const;

  queue::store::FileName salt;  // includes the file's number
  LogId before;                 // the entry before the first one in this file
};

struct LoggedEntry {
  // The payload may be null once the entry is durable, except in a kMembers entry.
  Entry entry;
  std::uint64_t size = 0;
  queue::store::FileName file;
  std::uint64_t offset = 0;
  std::uint64_t bytes_up_to = 0;  // the running total of payload sizes, including this one
  MonotonicMs received_at = 0;
  std::uint32_t fingerprint = 0;  // see fingerprint_of()
};

// A checksum of the beginning and the end of a payload. Never 0.
std::uint32_t fingerprint_of(std::string_view payload);

// Reads the payloads that are not in memory, with one pass over each file. The entries are
// consecutive. Any thread.
std::vector<Entry> load_entries(Disk& disk, std::span<const LoggedEntry> run);

// Visits the entries after index `after`, and loads a few megabytes at a time.
void for_each_entry(Disk& disk, const std::deque<LoggedEntry>& log, std::uint64_t after,
                    const std::function<void(const Entry&)>& visit);

// The size on disk of an entry with a payload of that size. A file begins with an empty record.
std::uint64_t logged_bytes(std::uint64_t payload);

struct RecoveredLog {
  const LogId& last() const { return entries.empty() ? base : entries.back().entry.log_id; }

  LogId base;  // the entry before the first one
  std::deque<LoggedEntry> entries;
  std::deque<LogFile> files;
  std::uint32_t next_number = 1;
  std::uint64_t commit = 0;
  LogId synced;  // the durable mark; if it exceeds last(), entries were lost
};

// Reads the log as far as it is valid, and changes nothing. It begins with the file that has the
// checkpoint. Earlier files that were not retired are added until they reach `earlier_bytes`, which
// bounds the duration of a start.
RecoveredLog read_log(Disk& disk, const LogId& checkpoint,
                      std::uint64_t earlier_bytes = 128U << 20);
// Like read_log(), but also makes the result durable, and removes all other log files.
RecoveredLog open_log(Disk& disk, const LogId& checkpoint);

// Used by one thread at a time.
class LogWriter {
 public:
  LogWriter(Disk& disk, std::uint64_t file_bytes) : disk_(disk), file_bytes_(file_bytes) {}

  void begin(const LogFile& file);
  // `commit` is stored in the same record, so that a start never finds an entry without it.
  void append(const LoggedEntry& logged, std::uint64_t commit);
  // Removes that entry, all entries after it, and the `later` files. Call begin() before the next
  // append().
  void truncate_from(const LoggedEntry& first, const std::vector<LogFile>& later);
  // Removes the files, but keeps a few for reuse. Overwriting a file makes syncs cheaper, because
  // the file system need not record new blocks.
  void retire(const std::vector<LogFile>& files);
  // Call begin() before the next append().
  void remove_all();
  void sync();
  // Writes the value that a start finds as RecoveredLog::synced.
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
