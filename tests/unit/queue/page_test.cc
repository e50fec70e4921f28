#include "queue/paging/page.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>

namespace leveret::queue::page_test {
namespace {

constexpr std::uint64_t kFirst = 1000;

std::set<std::uint64_t> seqs(const SeqSet& set) {
  std::set<std::uint64_t> all;
  std::uint64_t last_end = 0;
  set.for_each_run([&](std::uint64_t begin, std::uint64_t length) {
    RC_ASSERT(length > 0);
    RC_ASSERT(begin > last_end || all.empty());
    for (std::uint64_t seq = begin; seq < begin + length; ++seq) all.insert(seq);
    last_end = begin + length;
  });
  return all;
}

RC_GTEST_PROP(SeqSet, IsASetOfSeqsBetweenItsBounds,
              (const std::vector<std::uint16_t>& inserted,
               const std::vector<std::uint16_t>& erased)) {
  SeqSet set(kFirst, kFirst + 700);
  std::set<std::uint64_t> model;
  for (std::uint16_t value : inserted) {
    set.insert(kFirst + value % 701);
    model.insert(kFirst + value % 701);
  }
  for (std::uint16_t value : erased) {
    RC_ASSERT(set.erase(kFirst + value % 800) == (model.erase(kFirst + value % 800) > 0));
  }
  RC_ASSERT(set.size() == model.size());
  RC_ASSERT(seqs(set) == model);
  RC_ASSERT(!set.contains(kFirst - 1));
  if (model.empty()) return;
  const SeqSet trimmed = set.trimmed();
  RC_ASSERT(seqs(trimmed) == model);
  RC_ASSERT(trimmed.first() == *model.begin());
  RC_ASSERT(trimmed.last() == *model.rbegin());
}

RC_GTEST_PROP(SeqSet, CommonIsInBoth,
              (const std::vector<std::uint16_t>& left, const std::vector<std::uint16_t>& right)) {
  SeqSet a(kFirst, kFirst + 300);
  SeqSet b(kFirst + 100, kFirst + 400);
  for (std::uint16_t value : left) a.insert(kFirst + value % 301);
  for (std::uint16_t value : right) b.insert(kFirst + 100 + value % 301);
  std::set<std::uint64_t> model;
  for (std::uint64_t seq : seqs(a)) {
    if (seqs(b).contains(seq)) model.insert(seq);
  }
  RC_ASSERT(seqs(a.common(b)) == model);
}

TEST(SeqSet, EmptyOneHasNothing) {
  SeqSet none;
  EXPECT_FALSE(none.contains(0));
  EXPECT_FALSE(none.erase(0));
  EXPECT_EQ(none.size(), 0u);
  none.for_each_run([](std::uint64_t, std::uint64_t) { FAIL(); });
}

}  // namespace
}  // namespace leveret::queue::page_test
