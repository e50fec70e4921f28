#include "server/core/durability/turn_journal.h"

#include <chrono>

namespace leveret::server {
namespace {

// With more the time of a sync is better spent on reading what the next one is for.
constexpr std::size_t kConfirmsOfSoloSync = 256;

}  // namespace

TurnJournal::TurnJournal(Loop& loop, CommitPoint& commit_point,
                         std::unique_ptr<queue::store::QueueStore> store)
    : loop_(loop), commit_point_(commit_point), store_(std::move(store)) {
  loop.at(Step::kBegin, [this] { store_->begin_turn(); });
  loop.at(Step::kConfirm, [this] { confirm(); });
  loop.at(Step::kWrite, [this] { write_and_sync(); });
  loop.at(Step::kEnd, [this] {
    if (!sync_put_off_) request_sync(/*quiet=*/false);
  });
  loop.at(Step::kCloseJournal, [this] { close(); });
  loop.busy_while([this] { return is_busy(); });
  loop.guard_mail([this] {
    if (write()) return Loop::Clearance::kAll;
    return store_->failed() ? Loop::Clearance::kOnlyOutcomes : Loop::Clearance::kNotYet;
  });
}

void TurnJournal::confirm() {
  const Traffic& traffic = loop_.traffic();
  // The second socket is the consumer that acknowledges the previous message.
  const bool alone =
      traffic.sockets <= 2 && confirms_.empty() && store_->wait_count() == commits_of_turn_;
  quiet_turn_ = !traffic.mail && traffic.is_small() && (alone || traffic.only_confirms);
  run_durable();
}

void TurnJournal::write_and_sync() {
  write();
  store_->continue_collecting();
  sync_put_off_ = !request_sync(quiet_turn_);
  run_durable();
}

void TurnJournal::close() {
  write();
  commit_point_.store().journal().sync();
  // What has waited for this sync may have more to write.
  run_durable();
  write();
}

void TurnJournal::when_written(Task then) {
  loop_.assert_home();
  after_write_.push_back(std::move(then));
}

bool TurnJournal::write() {
  loop_.assert_home();
  // A client would get from one queue what a crash takes from the others.
  if (store_->has_open_record()) return false;
  if (!store_->needs_turn() && confirms_of_turn_.empty()) return !store_->failed();
  const bool waited_for = !confirms_of_turn_.empty() || store_->turn_waits();
  const auto position = store_->write_turn();
  if (stuck_ == position.has_value()) {
    stuck_ = !position;
    commit_point_.note_full(stuck_);
  }
  if (!position) {
    if (const auto failure = commit_point_.store().journal().failure()) {
      commit_point_.fail(*failure);
    }
    return false;
  }
  for (PublishedMail& mail : confirms_of_turn_) confirms_.emplace_back(*position, mail);
  if (!confirms_of_turn_.empty()) {
    written_turns_.push_back({*position, first_confirm_us_, confirms_of_turn_.size()});
  }
  confirms_of_turn_.clear();
  commits_of_turn_ = 0;
  if (waited_for && commit_point_.syncs_for_confirms()) {
    needs_sync_ = true;
  } else {
    commit_point_.written(false);
  }
  for (const Task& then : std::exchange(after_write_, {})) then(loop_);
  return true;
}

bool TurnJournal::request_sync(bool quiet) {
  if (!needs_sync_) return true;
  solo_sync_.note_turn(quiet);
  // Another thread's sync may have covered everything.
  if (waits()) {
    if (!commit_point_.may_sync_here() || !solo_sync_.wanted(precise_now()) ||
        confirms_.size() >= kConfirmsOfSoloSync) {
      commit_point_.written(true);
    } else if (loop_.sockets_ready() || !sync_here()) {
      return false;
    }
  }
  needs_sync_ = false;
  return true;
}

bool TurnJournal::sync_here() {
  loop_.take(Step::kAnswer);
  const auto begin = precise_now();
  if (!commit_point_.sync_here()) {
    // The thread that is syncing looks at this flag when it is done.
    waits_for_journal_.store(true, std::memory_order_seq_cst);
    if (!commit_point_.sync_here()) return false;
  }
  solo_sync_.synced(begin, precise_now());
  return true;
}

void TurnJournal::send_when_durable(PublishedMail mail) {
  loop_.assert_home();
  if (store_->failed()) {
    mail.accepted = false;
    return loop_.tell(mail.to.loop, mail);
  }
  if (confirms_of_turn_.empty()) first_confirm_us_ = loop_.clock().now_us();
  confirms_of_turn_.push_back(mail);
}

void TurnJournal::run_durable() {
  const queue::store::JournalPosition durable = commit_point_.confirmed();
  durable_seen_ = durable;
  while (!confirms_.empty() && confirms_.front().first <= durable) {
    const PublishedMail mail = confirms_.front().second;
    confirms_.pop_front();
    loop_.tell(mail.to.loop, mail);
  }
  for (; !written_turns_.empty() && written_turns_.front().position <= durable;
       written_turns_.pop_front()) {
    const WrittenTurn& turn = written_turns_.front();
    confirm_times_.add(static_cast<std::uint64_t>(loop_.clock().now_us() - turn.began_us),
                       turn.confirms);
  }
  store_->run_durable(durable);
}

void TurnJournal::fail() {
  loop_.assert_home();
  store_->fail();
  for (PublishedMail& mail : confirms_of_turn_) confirms_.emplace_back(0, mail);
  confirms_of_turn_.clear();
  for (auto& [position, mail] : std::exchange(confirms_, {})) {
    mail.accepted = false;
    loop_.tell(mail.to.loop, mail);
  }
}

void TurnJournal::wake_if_waiting() {
  if (waits_for_journal_.load(std::memory_order_seq_cst)) loop_.wake();
}

bool TurnJournal::is_busy() {
  const bool something_to_write = store_->needs_turn() || !confirms_of_turn_.empty();
  if (!stuck_ && something_to_write) return true;
  // Mail, and what becomes durable from now on, wakes the loop.
  const bool waits = needs_sync_ || !confirms_.empty() || store_->waits();
  waits_for_journal_.store(waits, std::memory_order_seq_cst);
  const bool due = !confirms_.empty() && confirms_.front().first <= durable_seen_;
  return due || (waits && commit_point_.confirmed() != durable_seen_);
}

SoloSync::Clock::time_point TurnJournal::precise_now() const {
  return SoloSync::Clock::time_point(std::chrono::microseconds(loop_.clock().now_us()));
}

}  // namespace leveret::server
