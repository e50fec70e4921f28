#include "server/ha/replication/staging.h"

#include <algorithm>
#include <utility>

#include "protocol/base/crypto.h"
#include "queue/store/records/record.h"
#include "queue/stream/segment.h"
#include "server/ha/replication/snapshot_source.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr std::string_view kStagedPrefix = "replica.staged.";

std::string staged_name(const std::string& name) {
  return std::string(kStagedPrefix) + name;
}

// The name that the source may give a draft of a stream or a journal file.
std::optional<std::string> later_name_of(const std::string& name) {
  if (const auto draft = queue::stream::Segment::named(name); draft && name.ends_with(".new"))
    return draft->log_file();
  const auto file = queue::store::FileName::parse(name);
  const auto segment = file ? file->as_segment() : std::nullopt;
  if (!segment || segment == file) return std::nullopt;
  return segment->text();
}

}  // namespace

Staging::Staging(Disk& disk, std::uint64_t block_bytes, const std::vector<std::string>& names,
                 std::string corrupt)
    : disk_(disk),
      block_bytes_(block_bytes),
      corrupt_(std::move(corrupt)),
      wanted_(names.begin(), names.end()) {
  std::erase_if(wanted_, [](const std::string& name) { return !is_replicated(name); });
  remove_staged(disk_);
}

std::optional<BlockRequest> Staging::next() {
  if (wanted_.empty()) {
    must(disk_.sync_directory());
    return std::nullopt;
  }
  if (offset_ == 0) {
    // A file that cannot be opened is fetched like a missing one.
    auto file = disk_.open(wanted_.front(), Disk::OpenMode::kReadWrite);
    old_ = file && (*file)->size() ? std::move(*file) : nullptr;
  }
  BlockRequest request{
      .name = wanted_.front(), .offset = offset_, .size = block_bytes_, .digest = ""};
  if (!old_ || request.name == corrupt_) return request;
  // If the local block cannot be read, the request has no digest, and the block is fetched.
  if (auto own = read_bytes(*old_, offset_, block_bytes_)) {
    own_block_ = std::move(*own);
    request.digest = sha256(own_block_);
  }
  return request;
}

void Staging::take(const Block& block) {
  const std::string name = wanted_.front();
  if (block.status == Block::Status::kGone) {
    remove_if_exists(disk_, staged_name(name));
    if (discards_ && !done_.contains(name)) remove_if_exists(disk_, name);
    // The source may have renamed the file. The rename entry will find no file here, so it is
    // fetched
    // under its new name.
    if (const auto later = later_name_of(name); later && !done_.contains(*later))
      wanted_.push_back(*later);
    return end_file();
  }
  const bool same = block.status == Block::Status::kSame;
  if (!staged_ && !(same && old_)) stage();
  if (staged_) must(write_bytes(*staged_, offset_, same ? own_block_ : block.bytes));
  offset_ += block.size;
  if (block.size == block_bytes_) return;
  if (staged_) {
    must(staged_->allocate(offset_));
    if (old_is_better()) {
      server::log_of(config::LogArea::kCluster)
          .error("{} is corrupt on the machine that sends it, so the local copy is kept", name);
      staged_.reset();
      must(disk_.remove(staged_name(name)));
    }
  }
  if (staged_ && (name != corrupt_ || passes_checksums(name, *staged_).value_or(true)))
    replaced_.insert(name);
  must((staged_ ? staged_ : old_)->sync());
  done_.insert(name);
  end_file();
  if (discards_) move_into_place(name);
}

bool Staging::fits(std::uint64_t snapshot_bytes, std::uint64_t reserve) const {
  std::uint64_t needed = snapshot_bytes + reserve;
  for (const std::string& name : must(disk_.list())) {
    if (!is_listed(name) && !name.starts_with(kStagedPrefix)) continue;
    const auto file = disk_.open(name, Disk::OpenMode::kRead);
    if (const auto size = file ? (*file)->size() : file.error()) needed -= std::min(needed, *size);
  }
  return free_bytes_of(disk_) >= needed;
}

bool Staging::make_room(const Block& block, std::uint64_t reserve) {
  if (block.status == Block::Status::kGone) return true;
  if (block.status == Block::Status::kSame && old_ && !staged_) return true;
  const auto has_room = [&] {
    const std::uint64_t written = staged_ ? must(staged_->size()) : 0;
    return free_bytes_of(disk_) >= reserve + offset_ + block.size - written;
  };
  if (has_room()) return true;
  if (!discards_ || !old_) return false;
  const std::string& name = wanted_.front();
  old_.reset();
  if (staged_) {
    must(disk_.remove(name));
  } else {
    // All earlier blocks were equal, so the old file becomes the beginning of the new one.
    must(disk_.rename(name, staged_name(name)));
    staged_ = must(disk_.open(staged_name(name), Disk::OpenMode::kReadWrite));
    must(staged_->truncate(offset_));
  }
  must(disk_.sync_directory());
  return has_room();
}

void Staging::discard_old_files() {
  discards_ = true;
  const std::set<std::string> pending(wanted_.begin(), wanted_.end());
  for (const std::string& name : list_replicated(disk_)) {
    if (!done_.contains(name) && !pending.contains(name)) must(disk_.remove(name));
  }
  for (const std::string& name : done_) {
    if (!pending.contains(name)) move_into_place(name);
  }
  must(disk_.sync_directory());
}

void Staging::move_into_place(const std::string& name) {
  if (open_if_exists(disk_, staged_name(name))) must(disk_.rename(staged_name(name), name));
}

void Staging::cancel() {
  old_.reset();
  staged_.reset();
  remove_staged(disk_);
}

// Returns true if the fetched file is corrupt, and the local one is a valid copy of the same
// version. Two copies of an append-only file are the same version if they have the same size.
bool Staging::old_is_better() {
  const std::string& name = wanted_.front();
  // A file of zeros passes the checksums too, because it holds no record.
  const auto has_records = [this] {
    const auto header = read_bytes(*old_, 0, queue::store::kRecordHeaderBytes);
    return header && header->size() == queue::store::kRecordHeaderBytes &&
           header->find_first_not_of('\0') != std::string::npos;
  };
  return old_ && only_grows(name) && must(old_->size()) == offset_ && has_records() &&
         passes_checksums(name, *staged_) == false && passes_checksums(name, *old_) == true;
}

// Creates the staged file. All earlier blocks were equal, so they are copied from the old file.
void Staging::stage() {
  staged_ = recreate_file(disk_, staged_name(wanted_.front()));
  for (std::uint64_t at = 0; at < offset_; at += block_bytes_)
    must(write_bytes(*staged_, at, must(read_bytes(*old_, at, block_bytes_))));
}

void Staging::end_file() {
  old_.reset();
  staged_.reset();
  offset_ = 0;
  wanted_.pop_front();
}

void swap_in(Disk& disk, const std::vector<std::string>& names) {
  for (const std::string& name : list_replicated(disk)) {
    if (!std::binary_search(names.begin(), names.end(), name)) must(disk.remove(name));
  }
  for (const std::string& name : must(disk.list())) {
    if (name.starts_with(kStagedPrefix)) must(disk.rename(name, name.substr(kStagedPrefix.size())));
  }
  must(disk.sync_directory());
}

void remove_staged(Disk& disk) {
  for (const std::string& name : must(disk.list())) {
    if (name.starts_with(kStagedPrefix)) must(disk.remove(name));
  }
}

}  // namespace leveret::replication
