#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>
#include <utility>
#include <vector>

#include <boost/system/result.hpp>

// The data directory as the store sees it. The real one is PosixDisk; tests have one that forgets
// what was not synced, tears writes and fails on demand. Nothing else in the broker opens files of
// the store.
namespace leveret::queue::store {

// A failed operation: errno, and a sentence for the log: "write journal-7: Input/output error".
struct DiskError {
  // With constructors, since results would take any number for an aggregate that starts with one.
  DiskError() = default;
  DiskError(int number, std::string sentence) : code(number), what(std::move(sentence)) {}

  int code = 0;
  std::string what;
  std::string file;  // empty if the error is not that of an operation

  // The disk is full, a quota is used up, or a file would be larger than this process may write.
  bool disk_full() const;
  // That, or descriptors are used up: nothing is wrong with what is on the disk, and waiting may
  // help.
  bool no_space() const;
  // Descriptors or memory are.
  bool used_up() const;
  // This process may not open the file, or cannot at the moment: what it holds may be sound.
  bool shut_out() const;
  // For a failed read: the data may be intact. Otherwise the file is missing, or the code is 0
  // because the data was read and is wrong.
  bool may_pass() const;
};

DiskError disk_error(std::string_view action, std::string_view name, int code);

// Boost calls this when code takes the value of a failed DiskResult. That is a bug, so it aborts.
[[noreturn]] void throw_exception_from_error(const DiskError& error, const boost::source_location&);

template <typename T>
using DiskResult = boost::system::result<T, DiskError>;
// Empty: it worked.
using DiskFailure = std::optional<DiskError>;

// One open file. Blocking. write_at() and read_at() may be called from any thread at once; the rest
// by one thread at a time.
class File {
 public:
  virtual ~File() = default;

  // Writes all parts one behind the other. After a failure any of their bytes may be there or not.
  virtual DiskFailure write_at(std::uint64_t offset, std::span<const iovec> parts) = 0;
  // Bytes read; fewer than `into` has room for only at the end of the file.
  virtual DiskResult<std::size_t> read_at(std::uint64_t offset, std::span<char> into) = 0;
  // Everything written before the call is on stable storage when it returns. After a failure what
  // was not synced before is lost as far as anybody knows: a second call proves nothing. If the
  // disk was full it can still be read, mostly, and be written again.
  virtual DiskFailure sync() = 0;
  // Makes the file at least this long, of zeros, with its space taken: writes below do not find the
  // disk full, unless it copies on write. After a failure it is as long as before.
  virtual DiskFailure allocate(std::uint64_t size) = 0;
  virtual DiskFailure truncate(std::uint64_t size) = 0;
  virtual DiskResult<std::uint64_t> size() = 0;
  // The disk space that the file takes, which is less than its size if it is sparse or compressed.
  // ZFS counts a change only after some seconds. Empty: unknown.
  virtual std::optional<std::uint64_t> occupied_bytes() { return std::nullopt; }
  // The file system knows that nothing was ever written from this offset on, so those bytes are
  // zeros. UINT64_MAX: it does not tell. Ask before reading, since cached zeros count as written.
  virtual std::uint64_t unwritten_from() { return UINT64_MAX; }
  // A hint that the synced bytes before `end` will not be read soon, and need not stay cached.
  virtual void drop_cache(std::uint64_t /*end*/) {}
};

// One flat directory. Names have no slashes. Blocking; any thread.
class Disk {
 public:
  virtual ~Disk() = default;

  enum class OpenMode : std::uint8_t { kRead, kReadWrite, kCreate };  // kCreate: must not exist yet
  virtual DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) = 0;
  // Replaces `to` if it exists. Durable with the next sync_directory().
  virtual DiskFailure rename(const std::string& from, const std::string& to) = 0;
  virtual DiskFailure remove(const std::string& name) = 0;
  // Creations, renames and removals before the call are durable when it returns.
  virtual DiskFailure sync_directory() = 0;
  // Sorted names of the files; subdirectories such as lost+found are not among them.
  virtual DiskResult<std::vector<std::string>> list() = 0;

  struct Space {
    std::uint64_t free = 0;               // bytes that this process may take
    std::uint64_t total = 0;              // of the file system
    std::uint64_t file_max = UINT64_MAX;  // bytes that this process may give one file
    std::uint64_t copies = 1;             // A write needs this many times its size for a while.
    std::uint64_t lendable = 0;           // beyond `free`: what a cluster node's reserve can give
  };
  virtual DiskResult<Space> space() = 0;
  // What is written over something goes to another place, and needs space for that: btrfs, ZFS,
  // bcachefs.
  virtual bool copies_on_write() = 0;
  // Asks the file system to count the space of removed files soon, without waiting for that. By
  // itself btrfs takes up to half a minute.
  virtual void reclaim_space() {}
  // The newest format version that all machines with a copy of these files can read. Does not
  // block.
  virtual std::uint32_t format_limit() { return UINT32_MAX; }
  // As format_limit(), for a format without which clients are refused.
  virtual std::uint32_t urgent_format_limit() { return format_limit(); }
  // The files need this format. Does not block.
  virtual void note_format(std::uint32_t /*format*/) {}
};

// `error`, met when a file was to be removed or renamed; none if nobody can open the file, since
// its inode is damaged. It stays then, and does no harm.
DiskFailure unless_lost(Disk& disk, const std::string& name, DiskFailure error);

// Writes those bytes as they are. After a sync that has failed, even one of an earlier process, the
// kernel shows bytes that no later sync would write otherwise.
DiskFailure write_over(File& file, std::uint64_t from, std::uint64_t end);

}  // namespace leveret::queue::store
