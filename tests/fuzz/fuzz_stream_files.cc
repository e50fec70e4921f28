#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/base/assert.h"
#include "queue/store/records/record.h"
#include "queue/stream/check.h"
#include "tests/unit/store/fake_disk.h"

namespace fuzz_stream_files {

// The input stands behind sound checksums as positions and as a chunk, and bare as that chunk's
// index. What is taken for a chunk is found again whole.
extern "C" int leveret_fuzz_stream_files(const std::uint8_t* data, std::size_t size) {
  using namespace leveret::queue;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  std::string summed = std::string(4, '\0').append(input);
  store::put_u32(summed.data(), store::payload_crc(input));
  if (const auto positions = stream::parse_positions(summed))
    LEVERET_ASSERT(stream::parse_positions(stream::encode_positions(*positions)) == positions);

  const auto chunk = stream::Chunk::parse(input);
  if (!chunk || chunk->frontier.time_ms < 0) return 0;
  store::FakeDisk disk;
  const auto segment =
      stream::append_chunks(disk, {1, chunk->begin, 0, 0x5A175A175A175A17}, {chunk});
  disk.put(segment->file(".index"), input.substr(0, stream::IndexEntry::kBytes - 1));
  LEVERET_ASSERT(stream::survey_streams(disk, /*mend=*/true).has_value());
  store::Verification found;
  LEVERET_ASSERT(!stream::verify_streams(disk, &found) && found.sound() &&
                 found.messages() == chunk->count);
  return 0;
}

}  // namespace fuzz_stream_files
