#include "queue/store/recovery/recovery_sync.h"

#include <algorithm>
#include <string>

namespace leveret::queue::store {

DiskFailure make_durable(Disk& disk, const std::vector<FileName>& files, std::uint32_t state_number,
                         const std::vector<Journal::FileInfo>& journal,
                         const JournalPlace& synced) {
  std::vector<std::string> names;
  names.reserve(journal.size());
  for (const Journal::FileInfo& file : journal) names.push_back(file.name.text());
  for (const FileName& file : files) {
    if (file.kind == FileKind::kState && file.number == state_number) names.push_back(file.text());
  }
  for (const std::string& name : names) {
    auto file = disk.open(name, Disk::OpenMode::kReadWrite);
    if (!file) {
      // Nothing of such a file was read either, and that is reported.
      if (!file.error().shut_out() && !disk.open(name, Disk::OpenMode::kRead)) continue;
      return file.error();
    }
    if (auto error = (*file)->sync()) return error;
  }
  // Its last sync may have been refused. A disk that still is full, or damaged there, must not keep
  // the broker from starting: what is at stake has never been confirmed.
  for (const Journal::FileInfo& info : journal) {
    if (JournalPlace{info.name.number, info.bytes} <= synced) continue;
    const std::uint64_t from = info.name.number == synced.file ? synced.offset : 0;
    const auto file = disk.open(info.name.text(), Disk::OpenMode::kReadWrite);
    if (file && !write_over(**file, from, info.bytes)) (*file)->sync();
  }
  return disk.sync_directory();
}

bool write_state_again(Disk& disk, const std::vector<FileName>& files, std::uint32_t state_number) {
  return std::all_of(files.begin(), files.end(), [&](const FileName& name) {
    if (name.kind != FileKind::kState || name.number != state_number) return true;
    const auto file = disk.open(name.text(), Disk::OpenMode::kReadWrite);
    const auto size = file ? (*file)->size() : file.error();
    return size && !write_over(**file, 0, *size) && !(*file)->sync();
  });
}

}  // namespace leveret::queue::store
