#include "server/queues/home_queues.h"

#include <cstddef>
#include <utility>

#include "server/durability/turn_journal.h"
#include "server/queues/publishing.h"

namespace leveret::server {
namespace {

// Deliveries that one queue makes before others get their turn: more than the messages of 16 bytes
// that a turn reads, so that a backlog shrinks while its consumers keep up.
constexpr std::size_t kPumpBudget = 32768;
// About 8 ms. One message may reach many streams, each of which has costly filters.
constexpr std::uint64_t kFilterWorkPerTurn = 8'000'000;

}  // namespace

HomeQueues::HomeQueues(Loop& loop, OnIdle on_idle, QueueWatcher* watcher)
    : loop_(loop), on_idle_(std::move(on_idle)), watcher_(watcher), dead_letters_(loop) {
  loop.on_mail<PublishMail>([&loop](const PublishMail& mail) { publish_from_mail(loop, mail); });
  loop.on_mail<SettleMail>([this](const SettleMail& mail) {
    if (QueueHost* host = find(mail.queue)) host->settle(mail.kind, mail.seqs);
  });
  loop.on_mail<CreditMail>([this](const CreditMail& mail) {
    if (QueueHost* host = find(mail.queue)) host->return_window(mail.consumer, mail.bytes);
  });
  loop.at(Step::kDeliver, [this] { deliver(); });
  loop.at(Step::kCloseQueues, [this] { for_each([](QueueHost& host) { host.unmark_rest(); }); });
  loop.busy_while([this] { return may_deliver(); });
}

void HomeQueues::add(const QueueIdentity& identity, const config::QueueSettings& settings) {
  loop_.assert_home();
  const std::size_t index = identity.id.index;
  if (index >= queues_.size()) queues_.resize(index + 1);
  queues_[index] = std::make_unique<QueueHost>(loop_, identity, settings);
}

void HomeQueues::remove(const QueueId& id) {
  loop_.assert_home();
  QueueHost* host = find(id);
  if (host == nullptr) return;
  host->end_deletion(/*stays=*/false);
  host->report();
  queues_[id.index].reset();
}

// A delivery is not given out before its record can be written.
bool HomeQueues::may_deliver() const {
  return !dirty_.empty() && !journal_of(loop_).is_stuck();
}

void HomeQueues::deliver() {
  if (!may_deliver()) return;
  delivering_.swap(dirty_);
  filter_work_ = 0;
  for (auto at = delivering_.begin(); at != delivering_.end(); ++at) {
    if (filter_work_ > kFilterWorkPerTurn) [[unlikely]] {
      dirty_.insert(dirty_.begin(), at, delivering_.end());
      break;
    }
    QueueHost* host = find(*at);
    if (host == nullptr) continue;
    host->clear_dirty();
    if (host->pump(kPumpBudget)) mark_dirty(*host);
  }
  delivering_.clear();
}

}  // namespace leveret::server
