#include "queue/containers/loose_entries.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <utility>
#include <vector>

#include "tests/unit/queue/script.h"

namespace leveret::queue::loose_entries_test {
namespace {

void expect_same_loose_seqs(const LooseEntries& entries, const std::set<std::uint64_t>& model,
                            std::uint64_t from) {
  std::vector<std::uint64_t> seqs;
  for (auto at = entries.lower_bound(from); at != entries.end(); ++at)
    seqs.push_back(at->seq.value);
  RC_ASSERT(seqs == std::vector(model.lower_bound(from), model.end()));
  RC_ASSERT(entries.size() == model.size());
  RC_ASSERT(entries.empty() == model.empty());
  if (!model.empty()) RC_ASSERT(entries.back().seq.value == *model.rbegin());
}

RC_GTEST_PROP(LooseEntries, BehaveLikeASet, ()) {
  const auto below = [](std::uint64_t end) {
    return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange<std::uint64_t>(0, end));
  };
  const MessageRef message = test::make_message("m");
  LooseEntries entries;
  std::set<std::uint64_t> model;
  for (int step = 0; step < 40; ++step) {
    const std::uint64_t action = below(4);
    const std::uint64_t first = below(200);
    const std::uint64_t end = first + below(100);
    const std::uint64_t stride = 1 + below(3);
    std::vector<Entry> batch;
    for (std::uint64_t seq = first; seq < end; seq += stride) {
      if (action >= 2) {
        const auto taken = entries.take(MessageSeq(seq));
        const bool was_present = model.erase(seq) > 0;
        RC_ASSERT(taken.has_value() == was_present);
        if (taken) RC_ASSERT(taken->seq.value == seq);
      } else if (model.insert(seq).second) {
        const Entry entry{MessageSeq(seq), message};
        action == 0 ? entries.insert(entry) : batch.push_back(entry);
      }
    }
    entries.insert_sorted(std::move(batch));
    expect_same_loose_seqs(entries, model, 0);
    expect_same_loose_seqs(entries, model, below(320));
  }
}

}  // namespace
}  // namespace leveret::queue::loose_entries_test
