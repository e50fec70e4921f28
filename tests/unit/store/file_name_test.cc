#include "queue/store/disk/file_name.h"

#include <gtest/gtest.h>

namespace leveret::queue::store::file_name_test {
namespace {

TEST(FileName, IsReadBackFromItsText) {
  for (const FileName& name : {FileName{FileKind::kJournal, 12, 0x89ABCDEF01234567, 0},
                               FileName{FileKind::kSegment, 0, 0, 0},
                               FileName{FileKind::kState, 4294967295, ~std::uint64_t{0}, 0},
                               FileName{FileKind::kState, 7, 1, 1}}) {
    EXPECT_EQ(FileName::parse(name.text()), name) << name.text();
  }
  EXPECT_EQ((FileName{FileKind::kJournal, 12, 0x89ABCDEF01234567, 0}).text(),
            "journal-0000000012-89abcdef01234567.log");
}

TEST(FileName, SortsAsItsNumber) {
  EXPECT_LT((FileName{FileKind::kJournal, 9, 5, 0}).text(),
            (FileName{FileKind::kJournal, 10, 1, 0}).text());
}

TEST(FileName, OfOthersIsNone) {
  for (const char* text :
       {"", "journal-", "lost+found", "meta.db", "journal-0000000012-89abcdef01234567.log.damaged",
        "journal-000000012-89abcdef01234567.log", "journal-0000000012_89abcdef01234567.log",
        "journal-0000000012-89abcdef0123456g.log", "journal-00000000-1-89abcdef01234567.log",
        "journal-9999999999-89abcdef01234567.log", "state-0000000001-89abcdef01234567.c",
        "segment-+000000012-89abcdef01234567.log", "journal-0000000012-89abcdef01234567.a"}) {
    EXPECT_FALSE(FileName::parse(text)) << text;
  }
}

}  // namespace
}  // namespace leveret::queue::store::file_name_test
