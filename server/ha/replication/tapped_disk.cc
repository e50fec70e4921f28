#include "server/ha/replication/tapped_disk.h"

#include <utility>

#include "server/ha/replication/operation.h"

namespace leveret::replication {
namespace {

// Records the operation if it has succeeded. Returns `failure`.
DiskFailure record_unless(DiskFailure failure, Backlog& backlog, const Operation& operation) {
  if (!failure)
    backlog.record([&operation](std::string* batch) { add_operation(operation, batch); });
  return failure;
}

class TappedFile final : public File {
 public:
  TappedFile(std::unique_ptr<File> local, std::string name, Backlog& backlog)
      : local_(std::move(local)), name_(std::move(name)), backlog_(backlog) {}

  DiskFailure write_at(std::uint64_t offset, std::span<const iovec> parts) override {
    if (auto error = local_->write_at(offset, parts)) return error;
    const auto add = [&](std::string* batch) { add_write(name_, offset, parts, batch); };
    backlog_.record(std::cref(add));
    return std::nullopt;
  }
  DiskFailure allocate(std::uint64_t size) override {
    return record_unless(local_->allocate(size), backlog_,
                         {Operation::Type::kAllocate, name_, size});
  }
  DiskFailure truncate(std::uint64_t size) override {
    return record_unless(local_->truncate(size), backlog_,
                         {Operation::Type::kTruncate, name_, size});
  }
  DiskResult<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    return local_->read_at(offset, into);
  }
  DiskFailure sync() override { return local_->sync(); }
  void drop_cache(std::uint64_t end) override { local_->drop_cache(end); }
  DiskResult<std::uint64_t> size() override { return local_->size(); }
  std::uint64_t unwritten_from() override { return local_->unwritten_from(); }

 private:
  const std::unique_ptr<File> local_;
  const std::string name_;
  Backlog& backlog_;
};

}  // namespace

DiskResult<std::unique_ptr<File>> TappedDisk::open(const std::string& name, OpenMode mode) {
  auto file = local_.open(name, mode);
  if (!file || mode == OpenMode::kRead || !is_replicated(name)) return file;
  if (mode == OpenMode::kCreate)
    record_unless(std::nullopt, backlog_, {Operation::Type::kCreate, name});
  return std::unique_ptr<File>(std::make_unique<TappedFile>(std::move(*file), name, backlog_));
}

DiskFailure TappedDisk::rename(const std::string& from, const std::string& to) {
  if (!is_replicated(from)) return local_.rename(from, to);
  std::string operations;
  if (auto error = add_rename(local_, from, to, &operations)) return error;
  if (auto error = local_.rename(from, to)) return error;
  backlog_.record([&operations](std::string* batch) { *batch += operations; });
  return std::nullopt;
}

DiskFailure TappedDisk::remove(const std::string& name) {
  if (!is_replicated(name)) return local_.remove(name);
  return record_unless(local_.remove(name), backlog_, {Operation::Type::kRemove, name});
}

}  // namespace leveret::replication
