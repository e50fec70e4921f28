#include "server/ha/backup/snapshot.h"

#include <algorithm>
#include <cerrno>

#include "protocol/base/zeros.h"
#include "server/ha/replication/files.h"

namespace leveret::backup {
namespace {

// What a saved block costs in addition to its bytes.
constexpr std::uint64_t kSavedBlockOverhead = 96;

template <typename Value>
Value value_or_throw(queue::store::DiskResult<Value> result) {
  if (!result) throw BackupError(result.error().what);
  return std::move(*result);
}

}  // namespace

bool is_data_file(std::string_view name) {
  return replication::is_listed(name);
}

void Snapshot::before(const FileChange& change) {
  const Lock lock(mutex_);
  if (!failure_.empty()) return;
  try {
    note(change);
  } catch (const BackupError& error) {
    failure_ = error.what();
    files_.clear();
  }
}

void Snapshot::note(const FileChange& change) {
  const auto known = former_names_.find(change.name);
  std::set<std::string> names;
  if (known != former_names_.end()) names = known->second;
  names.insert(change.name);
  if (change.type == FileChange::Type::kWrite) {
    // One of the names may stand for another file by now. Saving its bytes too does no harm.
    for (const std::string& name : names) save(name, change.begin, change.end);
    return;
  }
  hold(change.name);
  if (change.type == FileChange::Type::kRemove) return;
  hold(*change.new_name);
  for (const std::string& name : names) {
    if (find(name) != nullptr) former_names_[*change.new_name].insert(name);
  }
}

// A file that is not known yet has not changed since the moment of the snapshot.
Snapshot::Original* Snapshot::find(const std::string& name) {
  if (!is_data_file(name)) return nullptr;
  const auto at = is_listed_ ? files_.find(name) : files_.try_emplace(name).first;
  if (at == files_.end()) return nullptr;
  Original& original = at->second;
  if (!original.is_known) {
    auto file = source_.open(name);
    original.exists = file || file.error().code != ENOENT;
    if (original.exists) original.size = value_or_throw(value_or_throw(std::move(file))->size());
    original.is_known = true;
  }
  return original.exists ? &original : nullptr;
}

void Snapshot::hold(const std::string& name) {
  Original* original = find(name);
  if (original == nullptr || original->file) return;
  if (used_.open_files >= limits_.open_files) {
    throw BackupError("the broker has removed more than " + std::to_string(limits_.open_files) +
                      " files that the backup still needs; raise the broker's limit of open files");
  }
  original->file = value_or_throw(source_.open(name));
  ++used_.open_files;
}

void Snapshot::save(const std::string& name, std::uint64_t begin, std::uint64_t end) {
  Original* original = find(name);
  if (original == nullptr) return;
  begin = std::max(begin, original->read_up_to);
  end = std::min(end, original->size);
  if (begin >= end) return;
  std::shared_ptr<queue::store::File> file = original->file;
  for (std::uint64_t at = begin - begin % kBlockBytes; at < end; at += kBlockBytes) {
    if (original->saved_blocks.contains(at)) continue;
    if (!file) file = value_or_throw(source_.open(name));
    std::string block(std::min(kBlockBytes, original->size - at), '\0');
    if (value_or_throw(file->read_at(at, block)) < block.size())
      throw BackupError("another program has truncated " + name);
    const std::string& saved = original->saved_blocks[at] = without_trailing_zeros(block);
    used_.saved_bytes += saved.size() + kSavedBlockOverhead;
    if (used_.saved_bytes > limits_.saved_bytes) {
      throw BackupError("the broker has overwritten too much of " + name +
                        " before the backup could read it; try again");
    }
  }
}

// The directory is read without the lock, so that writers need not wait. A file that the listing
// misses or adds because of a concurrent change is known from that change already.
void Snapshot::list_files() {
  for (const std::string& name : value_or_throw(source_.list())) {
    if (!is_data_file(name)) continue;
    const Lock lock(mutex_);
    files_.try_emplace(name);
  }
  const Lock lock(mutex_);
  is_listed_ = true;
}

std::optional<Snapshot::FileInfo> Snapshot::next_file() {
  if (!std::exchange(has_begun_, true)) list_files();
  for (;;) {
    // Closing a removed file frees its space, which takes time. So it happens after the unlock.
    std::shared_ptr<queue::store::File> finished;
    const Lock lock(mutex_);
    if (!failure_.empty()) throw BackupError(failure_);
    if (const auto previous = files_.find(current_); previous != files_.end()) {
      finished = std::move(previous->second.file);
      used_.open_files -= finished ? 1 : 0;
      for (const auto& [offset, block] : previous->second.saved_blocks)
        used_.saved_bytes -= block.size() + kSavedBlockOverhead;
      files_.erase(previous);
    }
    if (files_.empty()) return std::nullopt;
    current_ = files_.begin()->first;
    if (const Original* original = find(current_)) {
      hold(current_);
      return FileInfo{current_, original->size};
    }
  }
}

std::string Snapshot::read(std::uint64_t blocks_max) {
  Lock lock(mutex_);
  if (!failure_.empty()) throw BackupError(failure_);
  Original& original = files_.at(current_);
  const std::shared_ptr<queue::store::File> file = original.file;
  const std::uint64_t offset = original.read_up_to;
  const std::uint64_t size = std::min(blocks_max * kBlockBytes, original.size - offset);
  lock.unlock();
  // Writers do not wait for this read. A block that changes meanwhile has been saved before.
  std::string bytes(size, '\0');
  const std::uint64_t valid = size == 0 ? 0 : value_or_throw(file->read_at(offset, bytes));
  lock.lock();
  if (!failure_.empty()) throw BackupError(failure_);
  for (std::uint64_t at = 0; at < size; at += kBlockBytes) {
    const std::uint64_t length = std::min(kBlockBytes, size - at);
    const auto saved = original.saved_blocks.extract(offset + at);
    if (saved.empty()) {
      if (at + length > valid) throw BackupError("another program has truncated " + current_);
      continue;
    }
    std::fill_n(&bytes[at], length, '\0');
    saved.mapped().copy(&bytes[at], length);
    used_.saved_bytes -= saved.mapped().size() + kSavedBlockOverhead;
  }
  original.read_up_to += size;
  return bytes;
}

}  // namespace leveret::backup
