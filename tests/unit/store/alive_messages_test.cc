#include "queue/store/recovery/alive_messages.h"

#include <gtest/gtest.h>
#include <set>
#include <string>

#include "fake_disk.h"
#include "store_words.h"

namespace leveret::queue::store::alive_messages_test {
namespace {

// Files with ten messages each: even ones are in queue 1, all are in queue 2, and every third is
// settled.
class AliveMessagesTest : public testing::Test {
 protected:
  static constexpr std::uint32_t kFiles = 8;
  static constexpr std::uint64_t kEach = 10;

  void SetUp() override {
    std::uint64_t seq = 0;
    for (std::uint32_t number = 1; number <= kFiles; ++number) {
      Records records(FileKind::kJournal);
      for (std::uint64_t i = 1; i <= kEach; ++i) {
        ++seq;
        std::vector<MessageTarget> targets{{{2, seq}}};
        if (seq % 2 == 0) targets.push_back({{1, seq}});
        records.publish("m" + std::to_string(seq), targets);
        if (seq % 3 == 0) continue;
        const MessagePlace place{number, static_cast<std::uint32_t>(seq), records.begin(i)};
        for (const MessageTarget& target : targets) places_[target.place.queue][seq] = place;
      }
      const FileName name = journal_name(number);
      disk_.put(name.text(), records.bytes(name));
      files_.push_back({name, records.size()});
    }
    for (const auto& [queue, places] : places_) alive_[queue] = &places;
  }

  // "seq:body#count" of each.
  static std::multiset<std::string> words(const std::vector<Entry>& entries) {
    std::multiset<std::string> all;
    for (const Entry& entry : entries) {
      all.insert(std::to_string(entry.seq.value) + ":" + std::string(entry.message->body()) + "#" +
                 std::to_string(entry.delivery_count));
    }
    return all;
  }
  std::multiset<std::string> expected(StoreId queue) const {
    std::multiset<std::string> all;
    for (const auto& [seq, place] : places_.at(queue)) {
      all.insert(std::to_string(seq) + ":m" + std::to_string(seq) + "#" + std::to_string(seq));
    }
    return all;
  }

  FakeDisk disk_;
  std::vector<Journal::FileInfo> files_;
  std::unordered_map<StoreId, AlivePlaces> places_;
  std::unordered_map<StoreId, const AlivePlaces*> alive_;
};

TEST_F(AliveMessagesTest, AreTheSameHoweverManyFilesAreReadSideBySide) {
  for (const unsigned threads : {0u, 1u, 3u, 20u}) {
    std::uint64_t told = 0;
    const AliveMessages found =
        read_alive(disk_, files_, alive_, {threads, [&](std::uint64_t bytes) { told += bytes; }});
    EXPECT_TRUE(found.damages.empty());
    ASSERT_EQ(found.entries.size(), 2u);
    EXPECT_EQ(words(found.entries.at(1)), expected(1));
    EXPECT_EQ(words(found.entries.at(2)), expected(2));
    std::uint64_t bytes = 0;
    for (const Journal::FileInfo& file : files_) bytes += file.bytes;
    EXPECT_EQ(told, bytes);
  }
}

TEST_F(AliveMessagesTest, FileThatNoLongerOpensIsReported) {
  disk_.fail({FakeDisk::Operation::kOpen, 2});
  const AliveMessages found = read_alive(disk_, files_, alive_, {});
  ASSERT_EQ(found.damages.size(), 1u);
  EXPECT_EQ(found.damages[0].file, files_[1].name.text());
  EXPECT_LT(found.entries.at(2).size(), places_[2].size());
}

TEST_F(AliveMessagesTest, MessageThatRottedSinceTheFirstReadingIsReported) {
  const std::uint64_t fifth = places_[2].at(5).offset;
  std::string bytes = *disk_.durable(files_[0].name.text());
  bytes[fifth + kRecordHeaderBytes + 1] ^= 1;
  disk_.put(files_[0].name.text(), bytes);
  const AliveMessages found = read_alive(disk_, files_, alive_, {});
  ASSERT_EQ(found.damages.size(), 1u);
  EXPECT_EQ(found.damages[0].what, "1 of its messages cannot be read a second time");
  EXPECT_EQ(found.entries.at(2).size(), places_[2].size() - 1);
}

}  // namespace
}  // namespace leveret::queue::store::alive_messages_test
