#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "config/metadata/metadata_encode.h"
#include "config/metadata/metadata_file.h"
#include "config/metadata/metadata_schema.h"
#include "protocol/base/mutex.h"

namespace leveret::config {

struct MetadataOptions {
  std::string directory;  // must exist
  std::span<const Migration> migrations = known_migrations();
  // Size of a copy at which it counts as full, in pages of 4 KiB; 0: when the disk is.
  std::uint32_t pages_max = 0;
  DatabaseFiles* files = &DatabaseFiles::direct();
  // Makes room on a full disk, and calls write() until that returns true or there is no more room.
  // It is used for changes that may free space. Called on the thread that writes. May be null.
  using Borrow = std::function<void(const std::function<bool()>& write)>;
  Borrow borrow_space = nullptr;
};

// The definitions on disk: two copies, definitions.db and definitions.mirror.db, of which the
// second follows the first.
//
// Threads: open, commit() and start() on the owner's. After start(), one writer thread has the
// files; submit() and resume() may come from any thread, take_store_id() from the owner's alone.
class MetadataDatabase {
 public:
  // Called on the writer thread when the changes are durable, or with the reason why they never
  // will be.
  using Done = std::function<void(const std::optional<std::string>& error)>;
  // Called on the writer thread, once, when the disk failed: nothing can be stored any more.
  using OnFailure = std::function<void(const std::string& error)>;

  // Opens or creates both copies, and repairs them; see recover_copies(). Throws DatabaseError.
  explicit MetadataDatabase(const MetadataOptions& options);
  // Stores what was submitted.
  ~MetadataDatabase();

  // What opening found out of order and what it did about it, for the log.
  const std::vector<std::string>& notices() const { return notices_; }
  // What the database held when it was opened; to be called once.
  StoredDefinitions take_stored() { return std::move(stored_); }
  // Reads the bindings from the file. Throws DatabaseError. REQUIRES: not started.
  void read_bindings(const BindingVisitor& visit) { decode_bindings(primary_->rows(), visit); }
  std::uint64_t next_store_id() const { return next_store_id_; }
  std::uint64_t take_store_id() { return next_store_id_++; }
  // Messages of queues with ids up to this one are still stored somewhere: they are not given out,
  // whatever became of the definitions.
  void avoid_store_ids(std::uint64_t up_to) {
    next_store_id_ = std::max(next_store_id_, up_to + 1);
  }

  // Stores on this thread. Throws DatabaseError; then nothing has changed. REQUIRES: not started.
  void commit(const std::vector<Change>& changes);

  void start(OnFailure on_failure);
  // Queues the changes. Everything that is queued when the writer looks becomes one transaction;
  // calls of done() keep the order of the calls of submit(). After one that failed all are refused
  // up to resume(), because they may build on it.
  void submit(std::vector<Change> changes, Done done);
  // Ends the refusals for what is submitted from now on, unless the disk failed.
  void resume();
  // Stores what was submitted, and ends the writer thread.
  void stop();

 private:
  struct Item {
    std::vector<Change> changes;
    Done done;  // null: resume()
  };
  using Clock = std::chrono::steady_clock;

  void run();
  std::vector<Item> wait_for_items();
  void store(std::vector<Item> items);
  // One transaction. REQUIRES: no item is a resume().
  void store_together(std::span<Item> items);
  void write_mirror();
  void open_copies(const MetadataOptions& options);
  // As MetadataFile::apply().
  void apply(MetadataFile& file, const std::vector<Change>& changes, std::int64_t generation,
             bool may_borrow);
  // Runs work(), which may throw sqlite::Error; returns the error's text. Every error but a lack of
  // room or memory is the end of the database.
  template <typename Work>
  std::optional<std::string> attempt(const char* file, Work work);

  std::vector<std::string> notices_;
  StoredDefinitions stored_;
  std::uint64_t next_store_id_ = 1;  // owner's thread

  // Owner's thread before start(), writer thread after it.
  const std::string directory_;
  const MetadataOptions::Borrow borrow_space_;
  std::unique_ptr<MetadataFile> primary_, mirror_;
  std::vector<Change> unmirrored_;
  Clock::time_point unmirrored_since_;  // or when to try again
  std::optional<std::string> refusal_;  // why the last transaction failed
  bool failed_ = false;
  OnFailure on_failure_;

  Mutex mutex_;
  std::condition_variable wake_;
  std::vector<Item> items_ LV_GUARDED_BY(mutex_);
  bool stopping_ LV_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace leveret::config
