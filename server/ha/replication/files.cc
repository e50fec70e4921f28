#include "server/ha/replication/files.h"

#include <algorithm>
#include <array>
#include <cerrno>

#include "queue/store/disk/file_name.h"
#include "queue/stream/segment.h"

namespace leveret::replication {

bool is_replicated(std::string_view name) {
  constexpr std::array kBeginnings{"journal-", "segment-", "state-", "stream-"};
  constexpr std::array kDatabases{"definitions.db", "definitions.mirror.db",
                                  "definitions.salvaged.db", "retained.db"};
  const auto begins = [name](const char* beginning) { return name.starts_with(beginning); };
  if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") != name.npos) return false;
  if (std::any_of(kDatabases.begin(), kDatabases.end(), begins)) return true;
  // A number must follow the prefix. A file such as stream-notes.txt belongs to somebody else.
  return std::any_of(kBeginnings.begin(), kBeginnings.end(), begins) &&
         name.find_first_of("0123456789") == name.find('-') + 1;
}

bool is_unique(std::string_view name) {
  return queue::store::FileName::parse(name) || queue::stream::Segment::named(name);
}

bool is_listed(std::string_view name) {
  return is_replicated(name) && name.find(".damaged") == name.npos &&
         name.find(".version-") == name.npos;
}

std::vector<std::string> list_replicated(Disk& disk) {
  std::vector<std::string> names = must(disk.list());
  std::erase_if(names, [](const std::string& name) { return !is_listed(name); });
  return names;
}

std::uint64_t free_bytes_of(Disk& disk) {
  const auto space = disk.space();
  return space ? space->free : UINT64_MAX;
}

std::unique_ptr<File> open_if_exists(Disk& disk, const std::string& name, Disk::OpenMode mode) {
  auto file = disk.open(name, mode);
  return !file && file.error().code == ENOENT ? nullptr : must(std::move(file));
}

std::unique_ptr<File> open_or_create(Disk& disk, const std::string& name) {
  auto file = open_if_exists(disk, name);
  return file ? std::move(file) : must(disk.open(name, Disk::OpenMode::kCreate));
}

std::unique_ptr<File> recreate_file(Disk& disk, const std::string& name) {
  remove_if_exists(disk, name);
  return must(disk.open(name, Disk::OpenMode::kCreate));
}

void remove_if_exists(Disk& disk, const std::string& name) {
  if (const DiskFailure error = disk.remove(name); error && error->code != ENOENT) must(error);
}

void sync_if_exists(Disk& disk, const std::string& name) {
  if (const auto file = open_if_exists(disk, name)) must(file->sync());
}

DiskFailure write_bytes(File& file, std::uint64_t offset, std::string_view bytes) {
  const iovec part{const_cast<char*>(bytes.data()), bytes.size()};
  return file.write_at(offset, {&part, 1});
}

DiskResult<std::string> read_bytes(File& file, std::uint64_t offset, std::uint64_t most) {
  const auto size = file.size();
  if (!size) return size.error();
  std::string bytes(std::min(most, *size - std::min(*size, offset)), '\0');
  if (bytes.empty()) return bytes;
  const auto got = file.read_at(offset, bytes);
  if (!got) return got.error();
  bytes.resize(*got);
  return bytes;
}

DiskResult<std::string> read_entire_file(Disk& disk, const std::string& name) {
  const auto file = disk.open(name, Disk::OpenMode::kRead);
  if (!file) return file.error();
  return read_bytes(**file, 0, UINT64_MAX);
}

}  // namespace leveret::replication
