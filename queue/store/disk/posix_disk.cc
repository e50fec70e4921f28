#include "queue/store/disk/posix_disk.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <dirent.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <utility>

namespace leveret::queue::store {
namespace {

// What fstatfs() calls btrfs, ZFS and bcachefs.
constexpr std::array<std::uint32_t, 3> kCopyOnWrite = {0x9123683E, 0x2FC12FC1, 0xCA451A4E};

template <typename Call>
auto without_interruption(Call&& call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

class Descriptor {
 public:
  explicit Descriptor(int value) : value_(value) {}
  Descriptor(Descriptor&& other) noexcept : value_(std::exchange(other.value_, -1)) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  Descriptor& operator=(Descriptor&&) = delete;
  ~Descriptor() {
    if (value_ >= 0) ::close(value_);
  }
  int get() const { return value_; }
  int release() { return std::exchange(value_, -1); }

 private:
  int value_;
};

// The parts that one call of the kernel has not taken yet.
class Remaining {
 public:
  explicit Remaining(std::span<const iovec> parts) : parts_(parts) {}

  // Fills `batch`; the number of its entries, 0 at the end.
  int fill(std::array<iovec, IOV_MAX>* batch) const {
    std::size_t count = 0;
    std::size_t skip = skip_;
    for (std::size_t i = next_; i < parts_.size() && count < batch->size(); ++i) {
      iovec part = parts_[i];
      part.iov_base = static_cast<char*>(part.iov_base) + std::exchange(skip, 0);
      part.iov_len -= i == next_ ? skip_ : 0;
      if (part.iov_len != 0) (*batch)[count++] = part;
    }
    return static_cast<int>(count);
  }

  void advance(std::size_t bytes) {
    skip_ += bytes;
    while (next_ < parts_.size() && skip_ >= parts_[next_].iov_len) {
      skip_ -= parts_[next_++].iov_len;
    }
  }

 private:
  const std::span<const iovec> parts_;
  std::size_t next_ = 0;
  std::size_t skip_ = 0;  // bytes of parts_[next_] that are written
};

class PosixFile final : public File {
 public:
  PosixFile(Descriptor descriptor, std::string name)
      : descriptor_(std::move(descriptor)), name_(std::move(name)) {}

  DiskFailure write_at(std::uint64_t offset, std::span<const iovec> parts) override {
    Remaining remaining(parts);
    std::array<iovec, IOV_MAX> batch;  // 16 KiB, of which only what is used is written
    while (const int count = remaining.fill(&batch)) {
      const ssize_t written = without_interruption(
          [&] { return ::pwritev(fd(), batch.data(), count, static_cast<off_t>(offset)); });
      if (written < 0) return disk_error("write", name_, errno);
      if (written == 0) return disk_error("write", name_, EIO);  // would go on for ever
      offset += static_cast<std::uint64_t>(written);
      remaining.advance(static_cast<std::size_t>(written));
    }
    return std::nullopt;
  }

  DiskResult<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    std::size_t done = 0;
    while (done < into.size()) {
      const ssize_t got = without_interruption([&] {
        return ::pread(fd(), into.data() + done, into.size() - done,
                       static_cast<off_t>(offset + done));
      });
      if (got < 0) return disk_error("read", name_, errno);
      if (got == 0) break;
      done += static_cast<std::size_t>(got);
    }
    return done;
  }

  DiskFailure sync() override {
    if (without_interruption([&] { return ::fdatasync(fd()); }) == 0) return std::nullopt;
    DiskError error = disk_error("sync", name_, errno);
    // The kernel goes on showing what it could not write, and tells of it once only. Whoever reads
    // the file next must see what the disk has, but for what is to be written again.
    if (!error.disk_full()) ::posix_fadvise(fd(), 0, 0, POSIX_FADV_DONTNEED);
    return error;
  }

  DiskFailure allocate(std::uint64_t size) override {
    if (size == 0) return std::nullopt;
    const auto old_size = this->size();
    if (!old_size) return old_size.error();
    DiskFailure failure;
    if (without_interruption([&] { return ::fallocate(fd(), 0, 0, static_cast<off_t>(size)); }) !=
        0) {
      failure = errno == EOPNOTSUPP || errno == ENOSYS ? write_zeros(*old_size, size)
                                                       : disk_error("allocate", name_, errno);
    }
    // Part of the space may have been taken: it is of more use to those who free some.
    if (failure && size_or(*old_size) > *old_size) {
      if (auto undo = truncate(*old_size)) failure->what += ", " + undo->what;
    }
    return failure;
  }

  DiskFailure truncate(std::uint64_t size) override {
    if (without_interruption([&] { return ::ftruncate(fd(), static_cast<off_t>(size)); }) == 0) {
      return std::nullopt;
    }
    return disk_error("truncate", name_, errno);
  }

  DiskResult<std::uint64_t> size() override {
    struct stat now {};
    if (::fstat(fd(), &now) != 0) return disk_error("measure", name_, errno);
    return static_cast<std::uint64_t>(now.st_size);
  }

  std::optional<std::uint64_t> occupied_bytes() override {
    struct stat now {};
    if (::fstat(fd(), &now) != 0) return std::nullopt;
    return static_cast<std::uint64_t>(now.st_blocks) * S_BLKSIZE;
  }

  std::uint64_t unwritten_from() override {
    for (off_t hole = 0;;) {
      const off_t data = ::lseek(fd(), hole, SEEK_DATA);
      if (data < 0) return errno == ENXIO ? static_cast<std::uint64_t>(hole) : UINT64_MAX;
      hole = ::lseek(fd(), data, SEEK_HOLE);
      if (hole <= data) return UINT64_MAX;
    }
  }

  void drop_cache(std::uint64_t end) override {
    // An incomplete last page stays, or the next append would have to read it.
    end -= end % static_cast<std::uint64_t>(::getpagesize());
    if (end > 0) ::posix_fadvise(fd(), 0, static_cast<off_t>(end), POSIX_FADV_DONTNEED);
  }

 private:
  int fd() const { return descriptor_.get(); }

  std::uint64_t size_or(std::uint64_t unknown) {
    const auto now = size();
    return now ? *now : unknown;
  }

  // What allocate() does on file systems without fallocate.
  DiskFailure write_zeros(std::uint64_t from, std::uint64_t to) {
    const std::string zeros(65536, '\0');
    while (from < to) {
      const std::size_t part = std::min<std::uint64_t>(zeros.size(), to - from);
      const iovec io{const_cast<char*>(zeros.data()), part};
      if (auto failure = write_at(from, {&io, 1})) return failure;
      from += part;
    }
    return std::nullopt;
  }

  const Descriptor descriptor_;
  const std::string name_;
};

struct CloseDirectory {
  void operator()(DIR* directory) const { ::closedir(directory); }
};

class PosixDisk final : public Disk {
 public:
  PosixDisk(Descriptor directory, std::string path)
      : directory_(std::move(directory)), path_(std::move(path)) {}

  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override {
    const bool create = mode == OpenMode::kCreate;
    const int flags =
        O_CLOEXEC | (mode == OpenMode::kRead ? O_RDONLY : O_RDWR) | (create ? O_CREAT | O_EXCL : 0);
    Descriptor file(
        without_interruption([&] { return ::openat(fd(), name.c_str(), flags, 0600); }));
    if (file.get() < 0) return disk_error(create ? "create" : "open", name, errno);
    return std::unique_ptr<File>(std::make_unique<PosixFile>(std::move(file), name));
  }

  DiskFailure rename(const std::string& from, const std::string& to) override {
    if (::renameat(fd(), from.c_str(), fd(), to.c_str()) == 0) return std::nullopt;
    return disk_error("rename", from + " to " + to, errno);
  }

  DiskFailure remove(const std::string& name) override {
    if (::unlinkat(fd(), name.c_str(), 0) == 0) return std::nullopt;
    return disk_error("remove", name, errno);
  }

  DiskFailure sync_directory() override {
    if (without_interruption([&] { return ::fsync(fd()); }) == 0) return std::nullopt;
    return disk_error("sync", path_, errno);
  }

  DiskResult<std::vector<std::string>> list() override {
    // A descriptor of its own, since it remembers how far it was read.
    Descriptor own(without_interruption(
        [&] { return ::openat(fd(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC); }));
    if (own.get() < 0) return disk_error("list", path_, errno);
    const std::unique_ptr<DIR, CloseDirectory> entries(::fdopendir(own.get()));
    if (!entries) return disk_error("list", path_, errno);
    static_cast<void>(own.release());
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* entry = ::readdir(entries.get())) {
      if (is_file(*entry)) names.emplace_back(entry->d_name);
      errno = 0;
    }
    if (errno != 0) return disk_error("list", path_, errno);
    std::sort(names.begin(), names.end());
    return names;
  }

  DiskResult<Space> space() override {
    struct statvfs now {};
    if (without_interruption([&] { return ::fstatvfs(fd(), &now); }) != 0) {
      return disk_error("measure", path_, errno);
    }
    rlimit file{RLIM_INFINITY, RLIM_INFINITY};
    static_cast<void>(::getrlimit(RLIMIT_FSIZE, &file));
    return Space{std::uint64_t{now.f_bavail} * now.f_frsize,
                 std::uint64_t{now.f_blocks} * now.f_frsize, std::uint64_t{file.rlim_cur}};
  }

  void reclaim_space() override {
    // Other file systems do not know the request.
    if (copies_on_write()) static_cast<void>(::ioctl(fd(), BTRFS_IOC_START_SYNC, nullptr));
  }

  bool copies_on_write() override {
    struct statfs now {};
    if (without_interruption([&] { return ::fstatfs(fd(), &now); }) != 0) return false;
    return std::find(kCopyOnWrite.begin(), kCopyOnWrite.end(),
                     static_cast<std::uint32_t>(now.f_type)) != kCopyOnWrite.end();
  }

 private:
  int fd() const { return directory_.get(); }

  bool is_file(const dirent& entry) const {
    if (entry.d_type != DT_UNKNOWN) return entry.d_type == DT_REG;
    struct stat now {};
    // A file that is left out would count as missing.
    if (::fstatat(fd(), entry.d_name, &now, AT_SYMLINK_NOFOLLOW) != 0) return errno != ENOENT;
    return S_ISREG(now.st_mode);
  }

  const Descriptor directory_;
  const std::string path_;
};

}  // namespace

DiskResult<std::unique_ptr<Disk>> open_posix_disk(const std::string& directory) {
  Descriptor opened(without_interruption(
      [&] { return ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); }));
  if (opened.get() < 0) return disk_error("open", directory, errno);
  return std::unique_ptr<Disk>(std::make_unique<PosixDisk>(std::move(opened), directory));
}

}  // namespace leveret::queue::store
