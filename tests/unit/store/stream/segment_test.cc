#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "protocol/properties.h"
#include "queue/stream/check.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::queue::stream::segment_test {
namespace {

MessageRef with_filter_value(const std::string& value) {
  const std::string headers = protocol::FieldTableBuilder().string(kFilterHeader, value).take();
  protocol::BasicProperties properties;
  properties.headers = protocol::FieldTable(headers);
  return Message::create({"x", "k", protocol::encode_properties(properties)},
                         std::string(2000, 'b'));
}

// A chunk for each value, with one message whose time is ten times its offset.
Segment segment_of(Disk& disk, const std::vector<int>& values) {
  std::vector<ChunkRef> chunks;
  for (Offset offset = 0; offset < values.size(); ++offset) {
    const auto chunk = std::make_shared<Chunk>(Chunk{offset, {offset}});
    chunk->append(*with_filter_value(std::to_string(values[offset])), offset + 1,
                  static_cast<std::int64_t>(offset) * 10);
    chunks.push_back(chunk);
  }
  return *append_chunks(disk, {1, 0, 0, 77}, chunks);
}

std::set<Offset> offsets_read(Disk& disk, Wanted wanted) {
  const Segment segment = survey_streams(disk, true)->streams[1].segments.at(0);
  std::set<Offset> offsets;
  while (!wanted.is_beyond(segment.frontier)) {
    const ChunksRead read = *read_chunks(disk, segment, wanted);
    wanted.offset = read.chunks.empty() ? read.from : read.chunks.back()->frontier.end;
    for (const ChunkRef& chunk : read.chunks) {
      for (std::size_t at = 0; at < chunk->items.size();) offsets.insert(chunk->next(&at).offset);
    }
  }
  return offsets;
}

RC_GTEST_PROP(StreamSegment, GivesAllThatIsWantedWhateverHappensToItsIndex, (std::uint32_t seed)) {
  const auto values = *rc::gen::nonEmpty(
      rc::gen::scale(3, rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 4))));
  store::FakeDisk disk;
  store::Random random(seed);
  const std::string index = segment_of(disk, values).file(".index");
  for (auto flips = random() % 20; flips > 0; --flips) disk.flip_bit(random, index);
  if (seed % 3 == 0) disk.cut_tail(index, random() % (values.size() * IndexEntry::kBytes));
  const Offset first = random() % values.size();
  Wanted wanted =
      seed % 2 == 0 ? Wanted{first} : Wanted{0, static_cast<std::int64_t>(first) * 10 - 3};
  wanted.filter = {FilterBits::places_of("0")};
  const std::set<Offset> offsets = offsets_read(disk, wanted);
  for (Offset offset = 0; offset < values.size(); ++offset) {
    if (values[offset] == 0) RC_ASSERT(offsets.contains(offset) == (offset >= first));
  }
}

RC_GTEST_PROP(StreamSegment, LosesOneChunkToAFlippedBitAndIsSoundAfterARepair,
              (std::uint32_t seed)) {
  store::FakeDisk disk;
  store::Random random(seed);
  disk.flip_bit(random, segment_of(disk, std::vector(20, 0)).log_file());
  store::Verification before, after;
  RC_ASSERT(!verify_streams(disk, &before));
  // The bit may be one of padding.
  RC_ASSERT(before.messages() == (before.sound() ? 20U : 19U));
  const std::set<Offset> offsets = offsets_read(disk, {});
  RC_ASSERT(!repair_streams(disk, before, std::ref(random)));
  RC_ASSERT(!verify_streams(disk, &after));
  RC_ASSERT(after.sound());
  RC_ASSERT(offsets_read(disk, {}) == offsets);
  RC_ASSERT(survey_streams(disk, false)->streams[1].segments[0].frontier.end == 20U);
}

TEST(StreamSegment, IsNotReadByAStartNorWhereAFilterCannotMatch) {
  store::FakeDisk disk;
  std::vector values(1000, 1);
  values[700] = 0;
  const Segment segment = segment_of(disk, values);
  ASSERT_TRUE(survey_streams(disk, true));
  EXPECT_LE(disk.bytes_read(), 1024U);
  EXPECT_EQ(offsets_read(disk, {0, 0, {FilterBits::places_of("0")}}), std::set<Offset>{700});
  EXPECT_LT(disk.bytes_read(), segment.bytes / 10);
}

}  // namespace

}  // namespace leveret::queue::stream::segment_test
