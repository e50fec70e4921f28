#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/disk/reserve.h"
#include "queue/store/records/record_batch.h"

namespace leveret::queue::store {

// A place in the journal: bytes appended since this process began. What is below the durable
// position survives everything.
using JournalPosition = std::uint64_t;

// The append-only log that all queues share, as files of a fixed size that are allocated ahead.
//
// Loops append what one of their turns collected; a write is one system call and survives a crash
// of this process from then on. Somebody calls sync() to make it survive a power cut: one fdatasync
// for all that was appended while the last one ran (JournalThread, or a test).
//
// Threads: any.
// After the first failed write or sync nothing is ever appended again: what the kernel still has is
// not to be trusted. A full disk is no failure: what it did not take is written again.
class Journal {
 public:
  struct Options {
    std::uint64_t file_bytes = 32u << 20;
    // Draws salts.
    std::function<std::uint64_t()> random;
    // Kept free for when the disk is full; see Reserve.
    std::uint64_t reserve_bytes = 0;
    // See raise_format().
    std::uint32_t format = kFirstFormat;
    // Gets the new format, on any thread. It must not call the journal.
    std::function<void(std::uint32_t)> on_format_raised = nullptr;
  };

  // `first_file`: greater than that of any journal file on the disk, and these are durable.
  Journal(Disk& disk, Options options, std::uint32_t first_file);
  ~Journal();

  enum class Outcome : std::uint8_t { kWritten, kNoSpace, kFailed };
  struct Appended {
    Outcome outcome = Outcome::kWritten;
    JournalPosition position = 0;  // behind the batch
    JournalPlace begin = {};       // of the batch
  };
  // kNoSpace: nothing was appended; the caller keeps the batch and tries again.
  Appended append(RecordBatch& batch);

  // Makes all that was appended before the call durable. False: the disk is full, and it is to be
  // called again, or it has failed for good; see failure().
  bool sync();
  // The same unless another thread is syncing: then empty, and nothing was done.
  std::optional<bool> try_sync();
  JournalPosition written() const { return written_.load(std::memory_order_acquire); }
  JournalPosition durable() const { return durable_.load(std::memory_order_seq_cst); }
  // The same as a place in a file.
  JournalPlace synced() const;

  // Writes down up to where the journal is durable, if that has changed since it was written last:
  // append() does so in passing, and this is for when nothing is appended. A reader tells by it
  // what a power cut may have taken from what was damaged later. Failures show with the next
  // append.
  void note_synced();
  // Writes down that the saved state with this number is complete.
  void note_saved(std::uint32_t state);
  // Does nothing below kSharedBodyFormat.
  void note_clock(const ClockNote& note);
  // Writes down that only releases which know this format version may read the store. The note
  // precedes all later appends, and later files have that version.
  void raise_format(std::uint32_t format);
  // Raises the format if all machines that have these files can read it. Returns whether its
  // records may be written. `is_urgent`: see Disk::urgent_format_limit().
  bool allow_format(std::uint32_t format, bool is_urgent = false);
  // What allow_format() would return.
  bool may_use_format(std::uint32_t format, bool is_urgent) const;
  void set_max_format(std::uint32_t format) { max_format_ = format; }
  std::uint32_t format() const { return format_.load(std::memory_order_acquire); }

  // Creates the file that comes after the current one, so that append() need not, and fills the
  // reserve. True if both are there, or append() was faster and went on to a file of its own.
  // False: no space, or failed.
  bool prepare();
  bool has_next() const { return has_next_.load(std::memory_order_acquire); }
  // Enlarges that file, so that records of this size fit even if another program fills the disk.
  // False: there is no such file, or no space.
  bool set_aside(std::uint64_t bytes);
  // Shrinks enlarged files again, and closes such a current file so that it can be deleted.
  // is_unneeded() is asked while no set_aside() can succeed that relies on them.
  void give_back(const std::function<bool()>& is_unneeded);
  // What the next file can take.
  std::uint64_t next_room() const { return has_next() ? next_room_.load() : 0; }
  bool prepared() const { return has_next() && reserve_.whole(); }
  Reserve& reserve() { return reserve_; }
  // The size of new files. It shrinks as the disk fills up, so that an old file's messages still
  // fit beside it when they have to leave.
  std::uint64_t file_bytes() const { return file_bytes_.load(std::memory_order_relaxed); }
  // The bytes that the current file can still take.
  std::uint64_t room() const { return room_.load(std::memory_order_relaxed); }

  // Number of the file that appends go to. Whatever is appended later goes there or to later ones.
  std::uint32_t current_file() const { return current_number_.load(std::memory_order_acquire); }

  struct FileInfo {
    FileName name;
    std::uint64_t bytes = 0;
    bool damaged = false;
  };
  // Files of this process and those adopted, oldest first, without the current one.
  std::vector<FileInfo> closed_files() const;
  // A closed file or the current one, with the bytes that are written so far.
  std::optional<FileInfo> find_file(std::uint32_t number) const;
  // Files that recovery found, and made durable, and that may still be needed.
  void adopt(const FileInfo& file);
  // Forgets and removes closed files with numbers up to this one. Damaged ones are set aside.
  // A file for which take_over() returns true is only forgotten.
  using TakeOver = std::function<DiskResult<bool>(const FileName&, bool is_damaged)>;
  DiskFailure retire(std::uint32_t up_to, const TakeOver& take_over = nullptr);

  // The last call but for getters: makes everything durable and gives back space that was allocated
  // ahead. False: failed.
  bool close();

  // Empty: all is well. The sentence that says what failed.
  std::optional<std::string> failure() const;

  struct Counters {
    std::uint64_t bytes = 0;
    std::uint64_t records = 0;
    std::uint64_t writes = 0;
    std::uint64_t syncs = 0;
  };
  Counters counters() const;

 private:
  struct OpenFile {
    FileName name;
    std::unique_ptr<File> file;
    std::uint64_t size = 0;    // allocated
    std::uint64_t end = 0;     // written
    std::uint64_t filled = 0;  // zeros are written up to here, if that is more
    // Up to here may be parts of what the full disk has not taken whole, if that is more than
    // `end`.
    std::uint64_t torn_end = 0;
    bool unsynced = false;
    // Of the one that syncs:
    std::uint64_t synced_end = 0;
    bool refused = false;  // the disk was full when it was to take what is behind synced_end
  };
  struct SyncPart {
    std::shared_ptr<OpenFile> file;
    std::uint64_t end = 0;
  };

  // Of `file_bytes`, or more if its first record needs `least_bytes`.
  DiskResult<std::unique_ptr<OpenFile>> create(std::uint32_t number, std::uint64_t file_bytes,
                                               std::uint64_t least_bytes,
                                               const std::vector<JournalPlace>& closed,
                                               const JournalPlace& synced);
  DiskResult<std::unique_ptr<OpenFile>> create_next(std::uint64_t file_bytes,
                                                    std::uint64_t least_bytes) LV_REQUIRES(mutex_) {
    return create(next_number_++, file_bytes, least_bytes, closed_untold_, synced_);
  }
  bool prepare_next() LV_REQUIRES(prepare_mutex_);
  // One for the current file's successor, smaller on a disk that is almost full.
  DiskResult<std::unique_ptr<OpenFile>> create_in_need(std::uint64_t least_bytes)
      LV_REQUIRES(mutex_);
  // Whether a small file still fits when a whole one does not.
  bool has_last_room(std::uint64_t least_bytes);
  bool sync_alone() LV_REQUIRES(sync_mutex_);
  DiskFailure sync_part(const SyncPart& part) LV_REQUIRES(sync_mutex_);
  void sync_later(const std::shared_ptr<OpenFile>& file) LV_REQUIRES(mutex_);
  // Hands the disk what it had no space for once more. The kernel still has it, or this fails.
  DiskFailure write_refused(const SyncPart& part) LV_REQUIRES(sync_mutex_);
  // Writes zeros where the next records will stand, if syncs are small. A file system notes when
  // allocated space is first written, and a sync waits for that note: so one sync pays for many.
  // With large ones the zeros would cost more than that. A failure shows with the next append.
  void fill_ahead(std::uint64_t synced_bytes) LV_REQUIRES(mutex_);
  Appended fail(const DiskError& error) LV_REQUIRES(mutex_);
  Appended not_appended(const DiskError& error) LV_REQUIRES(mutex_) {
    return error.no_space() ? Appended{Outcome::kNoSpace, 0} : fail(error);
  }
  // The current file takes no more.
  bool rotate(std::uint64_t least_bytes, Appended* result) LV_REQUIRES(mutex_);
  // On a full disk, moves the unused space of the current file to the next one, if a batch of this
  // size then fits. True: rotate() can try again.
  bool pool_unused_space(std::uint64_t least_bytes) LV_REQUIRES(mutex_);
  // What an earlier write has left behind the end of the current file goes.
  DiskFailure cut_torn() LV_REQUIRES(mutex_);
  // What the journal itself has to say, for notes_.
  void collect_notes() LV_REQUIRES(mutex_);
  std::uint64_t notes_bytes_max() const LV_REQUIRES(mutex_);
  void write_notes() LV_REQUIRES(mutex_);
  // Behind what the current file has. `batch` may be null.
  DiskFailure write(RecordBatch* batch) LV_REQUIRES(mutex_);

  Disk& disk_;
  const Options options_;
  const bool fills_ahead_;
  Reserve reserve_;

  mutable Mutex mutex_;  // a turn's append, a sync's begin and end; never held over a sync
  std::shared_ptr<OpenFile> current_ LV_GUARDED_BY(mutex_);
  std::unique_ptr<OpenFile> next_ LV_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<OpenFile>> to_sync_
      LV_GUARDED_BY(mutex_);  // closed with unsynced bytes
  std::vector<FileInfo> closed_ LV_GUARDED_BY(mutex_);
  std::vector<JournalPlace> closed_untold_ LV_GUARDED_BY(mutex_);
  JournalPlace synced_ LV_GUARDED_BY(mutex_);
  JournalPlace synced_told_ LV_GUARDED_BY(mutex_);
  std::uint32_t saved_untold_ LV_GUARDED_BY(mutex_) = 0;
  std::optional<ClockNote> pending_clock_ LV_GUARDED_BY(mutex_);
  bool is_format_pending_ LV_GUARDED_BY(mutex_) = false;
  int small_syncs_ LV_GUARDED_BY(mutex_) = 0;  // in a row
  RecordBatch notes_ LV_GUARDED_BY(mutex_);
  std::vector<iovec> parts_ LV_GUARDED_BY(mutex_);
  std::uint32_t next_number_ LV_GUARDED_BY(mutex_);
  std::optional<std::string> failure_ LV_GUARDED_BY(mutex_);
  Counters counters_ LV_GUARDED_BY(mutex_);

  Mutex prepare_mutex_;
  Mutex sync_mutex_;  // of the one that syncs
  std::atomic<std::uint32_t> format_{options_.format};
  std::atomic<std::uint32_t> max_format_{UINT32_MAX};
  std::atomic<bool> has_next_{false};
  std::atomic<std::uint64_t> room_{0};
  std::atomic<std::uint64_t> next_room_{0};
  std::atomic<std::uint64_t> file_bytes_{options_.file_bytes};
  std::atomic<std::uint32_t> current_number_{0};
  std::atomic<JournalPosition> written_{0};
  std::atomic<JournalPosition> durable_{0};
};

}  // namespace leveret::queue::store
