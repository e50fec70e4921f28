#include "queue/store/disk/disk.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace leveret::queue::store {

bool DiskError::disk_full() const {
  return code == ENOSPC || code == EDQUOT || code == EFBIG;
}

bool DiskError::no_space() const {
  return disk_full() || code == EMFILE || code == ENFILE;
}

bool DiskError::used_up() const {
  return code == EMFILE || code == ENFILE || code == ENOMEM;
}

bool DiskError::shut_out() const {
  return code == EACCES || code == EPERM || code == EROFS || used_up();
}

bool DiskError::may_pass() const {
  return code != 0 && code != ENOENT;
}

void throw_exception_from_error(const DiskError& error, const boost::source_location&) {
  std::fprintf(stderr, "DiskResult: assertion failed: unchecked error: %s\n", error.what.c_str());
  std::abort();
}

DiskError disk_error(std::string_view action, std::string_view name, int code) {
  std::string what(action);
  what.append(" ").append(name).append(": ").append(std::strerror(code));
  DiskError error(code, std::move(what));
  error.file = name;
  return error;
}

DiskFailure unless_lost(Disk& disk, const std::string& name, DiskFailure error) {
  if (!error) return error;
  const auto file = disk.open(name, Disk::OpenMode::kRead);
  const bool lost = !file && !file.error().no_space() && !file.error().shut_out();
  return lost ? std::nullopt : std::move(error);
}

DiskFailure write_over(File& file, std::uint64_t from, std::uint64_t end) {
  constexpr std::uint64_t kPieceBytes = 1U << 20;
  for (std::string bytes; from < end;) {
    bytes.resize(std::min(end - from, kPieceBytes));
    const auto got = file.read_at(from, bytes);
    if (!got) return got.error();
    if (*got == 0) break;
    const iovec part{bytes.data(), *got};
    if (auto error = file.write_at(from, {&part, 1})) return error;
    from += *got;
  }
  return std::nullopt;
}

}  // namespace leveret::queue::store
