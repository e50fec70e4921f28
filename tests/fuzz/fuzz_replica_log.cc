#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/base/assert.h"
#include "queue/store/records/record_batch.h"
#include "server/ha/replication/log_files.h"
#include "tests/unit/store/fake_disk.h"

namespace fuzz_replica_log {

// Each line of the input is a record behind a sound checksum, and an empty one begins the next
// file. What is taken for a log has the checkpoint, can be read whole, and is found the same again.
extern "C" int leveret_fuzz_replica_log(const std::uint8_t* data, std::size_t size) {
  using namespace leveret::replication;
  namespace store = leveret::queue::store;
  store::FakeDisk disk;
  store::RecordBatch batch;
  std::uint32_t number = 0;
  for (std::string_view rest(reinterpret_cast<const char*>(data), size); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    if (!line.empty()) batch.add(store::RecordType::kEntry, line);
    if (!line.empty() && !rest.empty()) continue;
    const LogFile file{{store::FileKind::kJournal, ++number, 0x5A17}, {}};
    batch.seal(file.salt, 0);
    must(recreate_file(disk, file.name())->write_at(0, batch.parts()));
    batch.clear();
  }
  const LogId checkpoint{1, 1};
  const RecoveredLog log = open_log(disk, checkpoint);
  LEVERET_ASSERT(log.base.index <= checkpoint.index && checkpoint.index <= log.last().index);
  for (const LoggedEntry& logged : log.entries)
    LEVERET_ASSERT(load_entries(disk, {&logged, 1}).front().payload->size() == logged.size);
  LEVERET_ASSERT(open_log(disk, checkpoint).last() == log.last());
  return 0;
}

}  // namespace fuzz_replica_log
