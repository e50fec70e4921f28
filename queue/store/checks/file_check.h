#pragma once

#include <cstdint>
#include <functional>

#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {

struct FileCheck {
  // For each record that is sound.
  std::function<void(const RecordReader::Record&)> on_record = [](const auto&) {};
  // Everything that does not belong into such a file, in order.
  std::function<void(const Damage&)> on_damage = [](const auto&) {};
  // How many bytes were read since the last call.
  std::function<void(std::uint64_t)> on_bytes = [](auto) {};
};

// Looks at every byte of one file: checksums, what the records are, padding, and the end. Whether a
// crash explains what is wrong is for the caller to say, also of a journal file without a record.
void check_file(Disk& disk, const FileName& name, const FileCheck& check);

}  // namespace leveret::queue::store
