#include "server/ha/replication/reserved_disk.h"

#include <algorithm>
#include <utility>

namespace leveret::replication {

template <typename Change>
DiskFailure ReservedDisk::with_loan(const Change& change) {
  DiskFailure error;
  const auto had_space = [&] {
    error = change();
    return !error || !error->disk_full();
  };
  if (!had_space()) reserve_.lend(queue::store::Reserve::For::kState, 0, had_space);
  return error;
}

class ReservedDisk::BorrowingFile final : public File {
 public:
  BorrowingFile(ReservedDisk& disk, std::unique_ptr<File> local)
      : disk_(disk), local_(std::move(local)) {}

  DiskFailure write_at(std::uint64_t offset, std::span<const iovec> parts) override {
    return disk_.with_loan([&] { return local_->write_at(offset, parts); });
  }
  // One file of the log or of the journal would use up the reserve. On a full disk it is sparse
  // instead, so that only its records take space.
  DiskFailure allocate(std::uint64_t wanted) override {
    if (auto error = local_->allocate(wanted); !error || !error->disk_full()) return error;
    const auto present = local_->size();
    if (!present) return present.error();
    return *present < wanted ? truncate(wanted) : std::nullopt;
  }
  DiskFailure truncate(std::uint64_t wanted) override {
    return disk_.with_loan([&] { return local_->truncate(wanted); });
  }
  DiskResult<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    return local_->read_at(offset, into);
  }
  DiskFailure sync() override { return local_->sync(); }
  void drop_cache(std::uint64_t end) override { local_->drop_cache(end); }
  DiskResult<std::uint64_t> size() override { return local_->size(); }
  std::uint64_t unwritten_from() override { return local_->unwritten_from(); }

 private:
  ReservedDisk& disk_;
  const std::unique_ptr<File> local_;
};

DiskResult<std::unique_ptr<File>> ReservedDisk::open(const std::string& name, OpenMode mode) {
  if (mode == OpenMode::kRead) return local_.open(name, mode);
  std::unique_ptr<File> file;
  const DiskFailure error = with_loan([&]() -> DiskFailure {
    auto opened = local_.open(name, mode);
    if (!opened) return opened.error();
    file = std::make_unique<BorrowingFile>(*this, std::move(*opened));
    return std::nullopt;
  });
  if (error) return *error;
  return file;
}

DiskFailure ReservedDisk::rename(const std::string& from, const std::string& to) {
  return with_loan([&] { return local_.rename(from, to); });
}

DiskFailure ReservedDisk::remove(const std::string& name) {
  DiskFailure error = with_loan([&] { return local_.remove(name); });
  // The other program would take the space that has just been freed.
  if (!error) reserve_.fill();
  return error;
}

DiskResult<Disk::Space> ReservedDisk::space() {
  auto found = local_.space();
  const std::uint64_t held = reserve_.held_bytes();
  // An eighth stays for the node's own files.
  if (found) found->lendable = held - std::min(held, reserve_.bytes() / 8);
  return found;
}

}  // namespace leveret::replication
