#include "server/ha/replication/staging.h"

#include <algorithm>
#include <utility>

#include "protocol/base/crypto.h"
#include "queue/store/record.h"
#include "queue/stream/segment.h"
#include "server/ha/replication/snapshot_source.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr std::string_view kStagedPrefix = "replica.staged.";

std::string staged_name(const std::string& name) {
  return std::string(kStagedPrefix) + name;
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
  if (offset_ == 0) old_ = open_if_exists(disk_, wanted_.front());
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
    // A draft segment is gone because the source has renamed it. The rename entry will find no file
    // here, so the segment is fetched under its new name.
    if (const auto draft = queue::stream::Segment::named(name);
        draft && name.ends_with(".new") && !done_.contains(draft->log_file()))
      wanted_.push_back(draft->log_file());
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
