#include <deque>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>

#include "queue/containers/ready_list.h"
#include "tests/unit/queue/script.h"

// A ready list whose middle is on the disk, against one that is all in memory.
namespace leveret::queue::ready_pages_test {
namespace {

using test::make_message;

class Lists {
 public:
  Lists() : list_(1) {}

  void push() {
    Entry entry;
    entry.seq = MessageSeq(++last_);
    entry.message = make_message("m", {.priority = static_cast<std::uint8_t>(last_ % 3 == 0)});
    model_[level(entry)][last_] = entry;
    list_.push(entry);
  }

  void put_back() {
    if (taken_.empty()) return;
    const Entry entry = taken_.back();
    taken_.pop_back();
    model_[level(entry)][entry.seq.value] = entry;
    list_.put_back(entry);
  }

  // Also puts the next page's messages back in memory if it is their turn.
  void pop() {
    if (list_.empty()) return;
    const std::size_t top = model_[1].empty() ? 0 : 1;
    if (list_.front() == nullptr) load(top);
    RC_ASSERT(list_.front() != nullptr);
    const Entry entry = list_.pop_front();
    RC_ASSERT(entry.seq.value == model_[top].begin()->first);
    model_[top].erase(model_[top].begin());
    taken_.push_back(entry);
  }

  void page_out(std::uint64_t messages) {
    for (std::size_t at : {0, 1}) {
      const std::uint64_t each = make_message("m")->footprint();
      std::vector<Entry> run = list_.take_run(at, messages * each, 2 * each);
      if (run.empty()) {
        page_out_returned(at, messages * each, each);
        continue;
      }
      list_.insert_page(at, ++last_page_);
      pages_[at].emplace_back(last_page_, std::move(run));
    }
  }

  void page_out_returned(std::size_t at, std::uint64_t bytes, std::uint64_t keep) {
    const auto kept = list_.keep_before_pages(at, keep, bytes);
    if (!kept) return;
    MessageSeq last_kept = *kept;
    for (const Entry& entry : taken_) {
      if (level(entry) == at) last_kept = std::max(last_kept, entry.seq);
    }
    std::vector<Entry> run = list_.take_returned(at, bytes, last_kept);
    if (run.empty()) return;
    list_.insert_first_page(at, ++last_page_);
    pages_[at].emplace_front(last_page_, std::move(run));
  }

  // Takes a message out of the middle, wherever it is.
  void take(std::uint64_t which) {
    const std::size_t at = which % 2;
    if (model_[at].empty()) return;
    auto entry = model_[at].begin();
    std::advance(entry, static_cast<std::ptrdiff_t>(which % model_[at].size()));
    const MessageSeq seq(entry->first);
    const auto taken = list_.take(seq, entry->second.message->priority());
    bool in_page = false;
    for (auto& [number, run] : pages_[at]) {
      const auto found = std::find_if(run.begin(), run.end(),
                                      [seq](const Entry& each) { return each.seq == seq; });
      if (found == run.end()) continue;
      in_page = true;
      run.erase(found);
      list_.forget_in_page(at, 1, entry->second.message->body_size());
    }
    RC_ASSERT(taken.has_value() == !in_page);
    model_[at].erase(entry);
    // A queue drops a page with its last message, wherever the page stands.
    std::erase_if(pages_[at], [&](const auto& page) {
      if (!page.second.empty()) return false;
      list_.remove_page(at, page.first);
      return true;
    });
  }

  void check() {
    RC_ASSERT(list_.size() == model_[0].size() + model_[1].size());
    std::uint64_t bytes = 0;
    for (const auto& level : model_) {
      for (const auto& [seq, entry] : level) bytes += entry.message->body_size();
    }
    RC_ASSERT(list_.body_bytes() == bytes);
  }

 private:
  std::size_t level(const Entry& entry) const { return list_.level_of(*entry.message); }

  void load(std::size_t at) {
    RC_ASSERT(!pages_[at].empty());
    auto [number, run] = std::move(pages_[at].front());
    pages_[at].pop_front();
    RC_ASSERT(list_.first_page(at) == number);
    std::uint64_t bytes = 0;
    for (const Entry& entry : run) bytes += entry.message->body_size();
    const std::uint64_t count = run.size();
    list_.load_first_page(at, std::move(run), count, bytes);
  }

  ReadyList list_;
  std::array<std::map<std::uint64_t, Entry>, 2> model_;
  std::array<std::deque<std::pair<PageNumber, std::vector<Entry>>>, 2> pages_;
  std::vector<Entry> taken_;
  std::uint64_t last_ = 0;
  PageNumber last_page_ = 0;
};

RC_GTEST_PROP(ReadyPages, AreInOrderAndCountedWhateverIsTakenOut,
              (const std::vector<std::uint8_t>& commands)) {
  Lists lists;
  for (std::uint8_t command : commands) {
    switch (command % 8) {
      default:
        lists.push();
        break;
      case 3:
      case 4:
        lists.pop();
        break;
      case 5:
        lists.put_back();
        break;
      case 6:
        lists.page_out(1 + command / 8 % 5);
        break;
      case 7:
        lists.take(command / 8);
        break;
    }
    lists.check();
  }
}

// So it is after a restart: what was in the journal alone, then pages.
TEST(ReadyPages, MuchInMemoryBeforeThemCanGoToPages) {
  ReadyList list(0);
  for (std::uint64_t seq = 1; seq <= 100; ++seq) {
    Entry entry;
    entry.seq = MessageSeq(seq);
    entry.message = make_message("m");
    list.push(std::move(entry));
  }
  Page page;
  page.number = 1;
  page.count = 1;
  list.append_page(page);
  const std::uint64_t each = make_message("m")->footprint();
  EXPECT_TRUE(list.take_run(0, each, each).empty());
  EXPECT_EQ(list.keep_before_pages(0, 5 * each, 20 * each), std::nullopt);
  EXPECT_EQ(list.keep_before_pages(0, 5 * each, 5 * each), MessageSeq(5));
  const std::vector<Entry> taken = list.take_returned(0, 10 * each, MessageSeq(5));
  ASSERT_EQ(taken.size(), 10u);
  EXPECT_EQ(taken.front().seq, MessageSeq(91));
  list.insert_first_page(0, 2);
  EXPECT_EQ(list.first_page(0), 2u);
  EXPECT_EQ(list.pop_front().seq, MessageSeq(1));
}

}  // namespace
}  // namespace leveret::queue::ready_pages_test
