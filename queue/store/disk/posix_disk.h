#pragma once

#include <memory>
#include <string>

#include "queue/store/disk/disk.h"

namespace leveret::queue::store {

// The files of a directory that exists. The directory may be renamed while it is open.
DiskResult<std::unique_ptr<Disk>> open_posix_disk(const std::string& directory);

}  // namespace leveret::queue::store
