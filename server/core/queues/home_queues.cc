#include "server/core/queues/home_queues.h"

#include <cstddef>
#include <utility>

#include "protocol/base/large_scratch.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/delivery/message_field_reader.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/discards/loss_register.h"
#include "server/core/queues/publish/publishing.h"

namespace leveret::server {
namespace {

// The number of deliveries that one queue makes before the others are served. It exceeds the number
// of 16-byte messages that one loop iteration reads, so a backlog shrinks while consumers keep up.
constexpr std::size_t kPumpBudget = 32768;
// About 8 ms of rule work. One message may reach many streams that all have costly filters.
constexpr std::uint64_t kFilterWorkPerTurn = 8'000'000;
// What one queue may spend on selectors and groups before other queues and the sockets have a turn.
constexpr std::uint64_t kScanWorkPerPump = 1'000'000;
constexpr MonotonicMs kLeasePollMs = 2;

}  // namespace

HomeQueues::HomeQueues(Loop& loop, OnIdle on_idle, QueueWatcher* watcher)
    : loop_(loop),
      on_idle_(std::move(on_idle)),
      watcher_(watcher),
      dead_letters_(loop),
      field_reader_(std::make_unique<MessageFieldReader>()) {
  field_reader_->allow(kFilterWorkPerTurn);
  loop.on_mail<PublishMail>([&loop](const PublishMail& mail) { publish_from_mail(loop, mail); });
  loop.on_mail<SettleMail>([this](const SettleMail& mail) {
    if (QueueHost* host = find(mail.queue)) host->settle(mail.kind, mail.seqs);
  });
  loop.on_mail<CreditMail>([this](const CreditMail& mail) {
    if (QueueHost* host = find(mail.queue)) host->return_window(mail.consumer, mail.bytes);
  });
  loop.on_mail<GrantMail>([this](const GrantMail& mail) {
    if (QueueHost* host = find(mail.queue)) host->grant_credit(mail.consumer, mail.grant);
  });
  loop.at(Step::kDeliver, [this] {
    if (!dirty_.empty() || budget_.is_due()) page_reads_.review();
    budget_.resume_queues();
    deliver();
    waiting_queues_.admit();
    if (keeper_) keeper_->proceed();
    budget_.close_claims();
  });
  loop.at(Step::kShrink, [this] {
    field_reader_->shrink();
    std::erase_if(idle_effects_, [](const auto& effects) {
      return effects->capacity() * sizeof(queue::Effect) > LargeScratch::kKeptBytes;
    });
  });
  loop.at(Step::kCloseQueues, [this] {
    for_each([this](QueueHost& host) {
      host.unmark_rest();
      if (!hands_over_ || host.identity().store_id == 0) discard_transient(host);
      // The log gets the losses of the last seconds.
      host.report_discards();
    });
  });
  loop.busy_while([this] {
    return may_deliver() || budget_.is_due() || waiting_queues_.is_due() ||
           (keeper_ && keeper_->is_due());
  });
}

HomeQueues::~HomeQueues() = default;

void HomeQueues::keep_discards(std::uint64_t max_bytes, DiscardBudget& budget) {
  loop_.assert_home();
  if (!keeper_ && max_bytes > 0) keeper_ = std::make_unique<DiscardKeeper>(loop_, budget);
  if (keeper_) keeper_->set_max_bytes(max_bytes);
}

void HomeQueues::add(const QueueIdentity& identity, const config::QueueSettings& settings) {
  loop_.assert_home();
  const std::size_t index = identity.id.index;
  if (index >= queues_.size()) queues_.resize(index + 1);
  queues_[index] = std::make_unique<QueueHost>(loop_, identity, settings);
  vhost_bytes_.add(*queues_[index]);
}

void HomeQueues::remove(const QueueId& id) {
  loop_.assert_home();
  QueueHost* host = find(id);
  if (host == nullptr) return;
  host->end_deletion(/*stays=*/false);
  host->report();
  waiting_queues_.forget(id);
  vhost_bytes_.remove(id);
  queues_[id.index].reset();
}

void HomeQueues::discard_for_deleted_queue(const QueueId& id, const queue::MessageRef& message) {
  loop_.assert_home();
  if (keeper_) keeper_->drains().add_late(id, message);
  if (losses_ != nullptr && of_deleted_queues_.unreported.empty()) {
    loop_.call_at(loop_.now(), [this](Loop&) {
      losses_->record({}, std::exchange(of_deleted_queues_.unreported, {}));
    });
  }
  of_deleted_queues_.add({.reason = DiscardReason::kQueueDeleted, .intended = true});
}

void HomeQueues::set_lease(const std::atomic<MonotonicMs>& until) {
  loop_.assert_home();
  lease_until_ = &until;
  // This runs after the sockets are read, and before the mail and the timers.
  loop_.at(Step::kRead, [this] { check_lease(); });
}

// This reads the clock, because the process may have been paused since Loop::now() was set.
bool HomeQueues::has_lease() const {
  return loop_.clock().now_ms() < lease_until_->load(std::memory_order_relaxed);
}

void HomeQueues::hold_for_lease() {
  lease_expired_ = true;
  for_each([](QueueHost& host) { host.on_lease_changed(); });
  loop_.call_at(loop_.now() + kLeasePollMs, [this](Loop&) { await_lease(); });
}

void HomeQueues::await_lease() {
  // During shutdown the clients are gone, so answering a no-ack basic.get would lose a message.
  if (loop_.loops().stopping()) return;
  if (!has_lease()) {
    loop_.call_at(loop_.now() + kLeasePollMs, [this](Loop&) { await_lease(); });
    return;
  }
  lease_expired_ = false;
  for_each([](QueueHost& host) { host.on_lease_changed(); });
  for_each([](QueueHost& host) { host.resume_deliveries(); });
}

// Deliveries wait while the journal cannot write the records that they cause.
bool HomeQueues::may_deliver() const {
  return !dirty_.empty() && !is_frozen_ && !journal_of(loop_).is_stuck();
}

void HomeQueues::deliver() {
  if (!may_deliver()) return;
  check_lease();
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
    field_reader_->allow(kScanWorkPerPump);
    if (host->pump(kPumpBudget)) mark_dirty(*host);
    filter_work_ += field_reader_->spent();
  }
  // For the publishes, acks and gets of the next iterations.
  field_reader_->allow(kFilterWorkPerTurn);
  delivering_.clear();
}

}  // namespace leveret::server
