#include "queue/store/disk.h"

#include <cerrno>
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

DiskError disk_error(std::string_view action, std::string_view name, int code) {
  std::string what(action);
  what.append(" ").append(name).append(": ").append(std::strerror(code));
  return {code, std::move(what)};
}

DiskFailure unless_lost(Disk& disk, const std::string& name, DiskFailure error) {
  if (!error) return error;
  const auto file = disk.open(name, Disk::OpenMode::kRead);
  const bool lost = !file && !file.error().no_space() && !file.error().shut_out();
  return lost ? std::nullopt : std::move(error);
}

}  // namespace leveret::queue::store
