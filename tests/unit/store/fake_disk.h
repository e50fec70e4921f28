#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "fake_inode.h"
#include "queue/store/disk/disk.h"

namespace leveret::queue::store {

// Thrown out of an operation that crash_after() named.
struct PowerCut {};

// A disk in memory that forgets what was not synced, fails on demand and rots. It behaves as
// PosixDisk otherwise (disk_test.cc runs over both), and the same calls with the same random
// numbers always do the same.
//
// What is durable: data and size of a file with its File::sync(); names with sync_directory().
// Any thread, but only one thread replays.
class FakeDisk final : public Disk {
 public:
  explicit FakeDisk(std::uint64_t seed = 1);  // of what failed syncs leave behind
  ~FakeDisk() override;

  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  DiskFailure rename(const std::string& from, const std::string& to) override;
  DiskFailure remove(const std::string& name) override;
  DiskFailure sync_directory() override;
  DiskResult<std::vector<std::string>> list() override;
  DiskResult<Space> space() override;
  bool copies_on_write() override;
  std::uint32_t format_limit() override { return format_limit_; }
  void note_format(std::uint32_t format) override { noted_format_ = format; }
  std::uint32_t noted_format() const { return noted_format_; }
  void set_format_limit(std::uint32_t format) { format_limit_ = format; }

  // What a power cut leaves of what was not synced. In all of them a write may be torn.
  enum class Unsynced : std::uint8_t {
    kRandom,    // of each sector and of the names an own part: writes are reordered
    kFirstFew,  // everything up to some operation, nothing behind it
    kNothing,
    kEverything,
  };
  struct CrashOptions {
    Unsynced unsynced = Unsynced::kRandom;
    bool torn = true;
  };
  // Power is cut and comes back. Open files fail with EIO for ever; open them again.
  void crash(Random& random, CrashOptions options);
  void crash(Random& random) { crash(random, {}); }
  // The process is killed: what it wrote is there, synced or not. Open files as with crash().
  void kill();
  // The n-th change from now on (1 is the next one) throws PowerCut, half done; everything fails
  // with EIO then until crash(). Changes are all operations that a power cut may tell apart:
  // creations, writes, syncs, allocations, truncations, renames, removals.
  void crash_after(std::uint64_t changes);

  enum class Operation : std::uint8_t {
    kOpen,  // any mode
    kRead,
    kWrite,
    kSync,
    kAllocate,
    kTruncate,
    kRename,
    kRemove,
    kSyncDirectory,
    kList,
  };
  static constexpr std::size_t kOperations = 10;

  struct Fault {
    Operation operation = Operation::kWrite;
    std::uint64_t nth = 1;  // from now on
    int code = 5;           // EIO
    bool lasting = false;   // all behind it fail too
    // kWrite: that many bytes are written first.
    std::uint64_t short_bytes = 0;
  };
  // A failed sync loses data: see FakeInode::lose(). Other operations do nothing when they fail.
  // Faults outlast crashes.
  void fail(const Fault& fault);
  void clear_faults();
  // ENOSPC beyond it. A file takes its size, holes too, until it is neither named nor open.
  void set_capacity(std::uint64_t bytes);
  // What is written over something needs as much space as if it were new, until it is written.
  void set_copies_on_write(bool copies);
  // That many of a hundred changes find no space, whatever there is; writes may be cut short then.
  // 0 ends it, and so does clear_faults().
  void set_refusals(unsigned percent);

  // The data of the next write goes to another place of the disk, where it does damage. Programs
  // see what they meant to write until a crash, or drop_caches().
  void misdirect_next_write(const std::string& to, std::uint64_t offset);
  // Reads come from the disk: what a failed sync lost is no longer seen.
  void drop_caches();

  // Damage at rest, seen at once. The file is synced first.
  struct Place {
    std::string name;
    std::uint64_t offset = 0;
  };
  // In `name`, or anywhere with the same chance for each byte. Empty: there is no byte.
  std::optional<Place> flip_bit(Random& random, const std::string& name = "");
  void zero_tail(const std::string& name, std::uint64_t bytes);
  void cut_tail(const std::string& name, std::uint64_t bytes);

  // A file that is there and durable.
  void put(const std::string& name, std::string_view content);
  // What a crash that keeps nothing unsynced would leave of a file; empty if not even its name.
  std::optional<std::string> durable(const std::string& name) const;

  std::uint64_t count(Operation operation) const;
  std::uint64_t changes() const;
  std::uint64_t bytes_written() const;
  std::uint64_t bytes_read() const;
  std::uint64_t bytes_used() const;

 private:
  class OpenFile;
  struct State;
  const std::shared_ptr<State> state_;  // also of open files, which may outlive the disk
  std::uint32_t format_limit_ = UINT32_MAX;
  std::uint32_t noted_format_ = 0;
};

}  // namespace leveret::queue::store
