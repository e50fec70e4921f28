#include "server/core/queues/inspection/balance_check.h"

#include <memory>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"

namespace leveret::server {
namespace {

// Lives as long as one of its steps is pending. It reads one page at a time, so it needs little
// memory, and the reads of consumers get their turn.
class BalanceCheck : public std::enable_shared_from_this<BalanceCheck> {
 public:
  BalanceCheck(Loop& home, std::vector<QueueId> queues, OnBalanceChecked then)
      : home_(home), queues_(std::move(queues)), then_(std::move(then)) {}

  void resume() {
    constexpr std::uint64_t kWorkPerIteration = 50'000;
    constexpr std::uint64_t kWorkPerQueue = 100;
    for (std::uint64_t work = 0; work < kWorkPerIteration; work += kWorkPerQueue) {
      if (read_next_page()) return;
      if (queues_.empty()) return then_(std::move(found_));
      current_ = queues_.back();
      queues_.pop_back();
      QueueHost* host = queues_of(home_).find(current_);
      if (host == nullptr) continue;
      host->core().pages().for_each_page(
          [this](const queue::Page& page) { pages_.push_back(page.number); });
      note(*host, host->core().check_balance(), /*is_corruption=*/false);
      work += host->core().counts().ready + host->core().counts().unacked;
    }
    home_.post([self = shared_from_this()](Loop&) { self->resume(); });
  }

 private:
  // Returns false if the current queue has no page left that is only on the disk.
  bool read_next_page() {
    while (!pages_.empty()) {
      const queue::PageNumber number = pages_.back();
      pages_.pop_back();
      QueueHost* host = queues_of(home_).find(current_);
      const queue::Page* page = host == nullptr ? nullptr : host->core().pages().find_page(number);
      if (page == nullptr || !page->has_unread() || !page->stored) continue;
      store_of(home_).read_page(host->store_key(), page->location,
                                [self = shared_from_this(), number](const auto& read) {
                                  if (QueueHost* same = queues_of(self->home_).find(self->current_))
                                    self->note_page(*same, number, read);
                                  self->resume();
                                });
      return true;
    }
    return false;
  }

  void note_page(QueueHost& host, queue::PageNumber number,
                 const queue::store::PageJobs::Read& read) {
    if (!read.error)
      return note(host, check_page(host.core().pages().find_page(number), read.messages),
                  !read.damages.empty());
    note(host, read.error->what, /*is_corruption=*/true);
    found_.back().is_read_error = true;
  }

  void note(const QueueHost& host, std::string problem, bool is_corruption) {
    if (problem.empty()) return;
    found_.push_back(
        {host.identity().vhost, host.identity().name, std::move(problem), is_corruption});
    pages_.clear();
  }

  Loop& home_;
  std::vector<QueueId> queues_;  // still to be checked
  const OnBalanceChecked then_;
  QueueId current_;
  std::vector<queue::PageNumber> pages_;  // of the current queue, still to be checked
  std::vector<Imbalance> found_;
};

}  // namespace

std::string Imbalance::text() const {
  return "queue '" + queue + "' in vhost '" + vhost + "' " +
         (is_read_error   ? "cannot "
          : is_corruption ? "has a corrupt file: "
                          : "is out of balance: ") +
         problem;
}

void check_balance(Loop& home, std::vector<QueueId> queues, OnBalanceChecked then) {
  home.assert_home();
  std::make_shared<BalanceCheck>(home, std::move(queues), std::move(then))->resume();
}

void check_balance(Loop& home, OnBalanceChecked then) {
  std::vector<QueueId> queues;
  queues_of(home).for_each([&queues](const QueueHost& host) { queues.push_back(host.id()); });
  check_balance(home, std::move(queues), std::move(then));
}

}  // namespace leveret::server
