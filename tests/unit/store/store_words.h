#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "fake_disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/records/record_reader.h"
#include "queue/store/recovery/recovery.h"

// Short words for tests of what the store writes and reads.
namespace leveret::queue::store {

MessageRef message(std::string_view body, std::uint8_t priority = 0);

FileName journal_name(std::uint32_t number);
FileName segment_name(std::uint32_t number);

// A batch of records for one file, in words.
class Records {
 public:
  explicit Records(FileKind kind);
  Records& publish(std::string_view body, const std::vector<MessageTarget>& targets,
                   const std::vector<QueueSeq>& settles = {}, bool rewritten = false);
  Records& settle(QueueSeq first, std::uint32_t length = 1);
  Records& settle_ahead(QueueSeq first);
  Records& mark(StoreId queue, std::uint64_t up_to);
  Records& synced(std::uint32_t file, std::uint64_t offset);
  Records& closed(std::uint32_t file, std::uint64_t offset);
  // The file's bytes.
  std::string bytes(const FileName& name);
  // Where record `index` begins and ends; 0 is the file's header.
  std::uint64_t begin(std::size_t index) const { return batch_.record_offset(index); }
  std::uint64_t size() const { return batch_.bytes(); }

 private:
  RecordBatch batch_;
};

// What a reader makes of a file.
struct ReadRecords {
  std::vector<std::uint64_t> offsets;
  std::vector<Damage> damages;
  std::uint64_t sound_end = 0;
  std::uint64_t tail_bytes = 0;
};
ReadRecords read_records(Disk& disk, const FileName& name);

// A restart that changes the disk, or not: per queue "1:a 2:b" by seq, with pages read; a "*"
// behind what may have been delivered, "#2" its count.
struct Restarted {
  Recovered recovered;
  std::string queue(StoreId id) const;
  std::vector<std::pair<StoreId, std::string>> queues;
};
Restarted restart(FakeDisk& disk, bool clean_up = true);

}  // namespace leveret::queue::store
