#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "queue/store/records/record_reader.h"
#include "tests/fuzz/store_input.h"

namespace fuzz_record_reader {

// Any bytes in a file of the store: records come in order and lie within it, and what lies between
// them is zeros, or reported.

namespace {

using namespace leveret::queue::store;

void check(bool condition) {
  if (!condition) std::abort();
}

void read(FakeDisk& disk, const FileName& name) {
  const auto file = disk.open(name.text(), Disk::OpenMode::kRead);
  if (!file) return;
  const std::uint64_t size = *(*file)->size();
  std::uint64_t damaged_up_to = 0;
  RecordReader reader(**file, name, 0, size, [&](const Damage& damage) {
    check(damage.bytes > 0 && damage.offset >= damaged_up_to);
    damaged_up_to = damage.offset + damage.bytes;
    check(damaged_up_to <= size);
  });
  std::uint64_t end = 0;
  while (const auto record = reader.next()) {
    check(record->offset >= end && record->offset >= damaged_up_to);
    check(record->offset == end || damaged_up_to == record->offset);
    end = reader.sound_end();
    check(end > record->offset && end <= size);
  }
  check(reader.sound_end() + reader.tail_bytes() <= size);
}

}  // namespace

extern "C" int leveret_fuzz_record_reader(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  FakeDisk raw;
  raw.put(fuzz_file(0).text(), input);
  read(raw, fuzz_file(0));
  FakeDisk sealed;
  put_fuzz_files(input, &sealed);
  for (std::uint8_t file = 0; file < 9; ++file) read(sealed, fuzz_file(file));
  return 0;
}

}  // namespace fuzz_record_reader
