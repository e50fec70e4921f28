#pragma once

#include <cstdint>
#include <functional>
#include <unordered_map>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/entry.h"
#include "queue/store/disk/disk.h"
#include "queue/store/journal.h"
#include "queue/store/records/message_record.h"
#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {

// Where a message stands in the journal.
struct MessagePlace {
  std::uint32_t file;
  std::uint32_t delivery_count;
  std::uint64_t offset;
};
using AlivePlaces = boost::unordered_flat_map<std::uint64_t, MessagePlace>;  // by seq

struct AliveMessages {
  std::unordered_map<StoreId, std::vector<Entry>> entries;  // in no order
  std::vector<Damage> damages;
  std::vector<DiskError> read_errors;  // the causes of some of the damages
};

struct AliveOptions {
  // So many journal files are read side by side. More than one: the disk must bear that.
  unsigned threads = 1;
  // Called on the calling thread now and then with the bytes read since the last call, which add up
  // to those of all files.
  std::function<void(std::uint64_t bytes)> progress;
};

// Reads messages that are known to stand at these places back into memory.
AliveMessages read_alive(Disk& disk, const std::vector<Journal::FileInfo>& files,
                         const std::unordered_map<StoreId, const AlivePlaces*>& alive,
                         const AliveOptions& options);

}  // namespace leveret::queue::store
