#include "server/core/queues/publish/atomic_commit.h"

#include <algorithm>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/commit_share.h"
#include "server/core/queues/publish/queues_by_loop.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {

namespace {

std::uint64_t bytes_of_commit(const Commit& commit) {
  std::uint64_t bytes = 0;
  for (const Commit::Publish& publish : commit.publishes)
    bytes += publish.message->footprint() + publish.queues.size() * kBytesPerPlace;
  return bytes;
}

bool claim_commit_space(const Loop& loop, const Commit& commit) {
  return commit.disk_bytes == 0 ||
         disk_budget_of(loop).claim(queue::store::DiskUse::kCommit, commit.disk_bytes);
}

// A commit that only publishes to the queues of one loop runs there, which saves two thread
// switches.
std::uint16_t loop_for_commit(const Commit& commit) {
  const std::uint16_t own = commit.from.loop;
  if (!commit.settlements.empty() || !commit.on_decided.empty()) return own;
  std::optional<std::uint16_t> only;
  for (const Commit::Publish& publish : commit.publishes) {
    if (publish.claims) return own;
    for (const QueueId& id : publish.queues) {
      if (std::exchange(only, id.loop).value_or(id.loop) != id.loop) return own;
    }
  }
  return only.value_or(own);
}

// A commit from its start to its outcome. Pending steps own it. It is used on one loop,
// except that a ShareStep uses its share and reads commit_.
class RunningCommit : public std::enable_shared_from_this<RunningCommit> {
 public:
  RunningCommit(Loop& loop, Commit commit, bool has_disk)
      : loop_(loop),
        commit_(std::move(commit)),
        shares_(loop.loops().count()),
        has_disk_(has_disk) {}

  // With `always_mails`, even an outcome that is known at once is sent.
  Published start(bool always_mails);

 private:
  using Step = void (RunningCommit::*)();
  // Runs on the loop of a share, and must lead to one call of report().
  using ShareStep = void (RunningCommit::*)(Loop&);
  using Records = std::vector<queue::store::QueueStore::HeldMessage>;

  // Runs `step` for each share that is `wanted`, and then `next`.
  void run_round(bool (CommitShare::*wanted)() const, ShareStep step, Step next);
  void run_share(std::uint16_t index, ShareStep step);
  void report(Loop& home, bool succeeded);
  void after_sync(Step next);

  void check_share(Loop& home) { report(home, shares_[home.index()].check_room(home, commit_)); }
  void reserve_share(Loop& home) { report(home, shares_[home.index()].reserve(home, commit_)); }
  void place_share(Loop& home);
  void finish_share(Loop& home);

  void await_disk(MonotonicMs deadline);
  void reserve_next();
  void place();
  void place_keys();
  void await_originals();
  void write_apart();
  void write();
  void finish();
  void end();
  void refuse();

  // Returns the records of the publishes from records_taken_ up to `end`.
  Records take_records(std::size_t end);
  void decide_claims();
  void release_disk();
  void note_ordered() {
    if (reserving_ != 0) queues_of(loop_).reserving_commits().end(std::exchange(reserving_, 0));
    if (const Task ordered = std::exchange(commit_.on_ordered, nullptr)) ordered(loop_);
  }
  void note_decided(bool accepted) {
    for (const auto& decided : std::exchange(commit_.on_decided, {})) decided(loop_, accepted);
  }
  void answer();

  Loop& loop_;
  Commit commit_;
  std::vector<CommitShare> shares_;  // by loop
  std::vector<bool> is_taken_;       // by publish; empty if none has claims
  std::size_t first_key_ = 0;        // The publishes from this index on are deduplication keys.
  std::size_t records_taken_ = 0;
  std::size_t reports_left_ = 0;
  Step next_ = nullptr;
  std::uint64_t bytes_ = 0;
  std::uint64_t claiming_ = 0;   // see DuplicateConfirms::claiming()
  std::uint64_t reserving_ = 0;  // see HomeQueues::reserving_commits()
  std::uint32_t pinned_file_ = 0;
  bool has_disk_;  // Commit::disk_bytes are claimed.
  bool is_accepted_ = true;
  bool is_reserved_ = false;
  bool has_returns_ = false;
  bool settles_one_queue_ = false;
  bool answers_after_sync_ = false;
  bool is_starting_ = true;
  bool has_ended_at_once_ = false;
};

Published RunningCommit::start(bool always_mails) {
  is_starting_ = !always_mails;
  bytes_ = bytes_of_commit(commit_);
  // They must fit into one record, beside the largest message.
  constexpr std::size_t kStoredAcksMax = 10'000'000;
  first_key_ = commit_.publishes.size();
  for (std::size_t i = 0; i < first_key_; ++i) {
    const Commit::Publish& publish = commit_.publishes[i];
    for (const QueueId& id : publish.queues) shares_[id.loop].add(i, id);
    if (publish.claims) is_taken_.resize(first_key_);
  }
  settles_one_queue_ = commit_.settlements.size() == 1;
  for (Commit::Settlement& settlement : commit_.settlements) {
    CommitShare& share = shares_[settlement.queue.loop];
    share.add(std::move(settlement));
    has_returns_ |= share.has_returns();
  }
  claiming_ = queues_of(loop_).duplicate_confirms().claiming().begin();
  if (store_of(loop_).failed() || commit_.stored_acks.size() > kStoredAcksMax) {
    refuse();
  } else if (!has_disk_ || std::ranges::count_if(shares_, &CommitShare::has_unplaced) > 1) {
    is_reserved_ = true;
    reserving_ = queues_of(loop_).reserving_commits().begin();
    constexpr MonotonicMs kDiskWaitMs = 5000;
    await_disk(loop_.now() + kDiskWaitMs);
  } else {
    // A single loop can check the room and take the messages in one step.
    place();
  }
  is_starting_ = false;
  if (has_ended_at_once_) return {.refused = !is_accepted_};
  return {.bytes_under_way = bytes_, .outcomes = commit_.seq == 0 ? 0U : 1U};
}

void RunningCommit::run_round(bool (CommitShare::*wanted)() const, ShareStep step, Step next) {
  next_ = next;
  reports_left_ = 1;
  for (std::uint16_t index = 0; index < loop_.loops().count(); ++index) {
    if ((shares_[index].*wanted)()) run_share(index, step);
  }
  report(loop_, true);
}

void RunningCommit::run_share(std::uint16_t index, ShareStep step) {
  ++reports_left_;
  if (index == loop_.index()) return (this->*step)(loop_);
  loop_.send(index, Task(std::bind_front(step, shared_from_this())));
}

void RunningCommit::report(Loop& home, bool succeeded) {
  if (&home != &loop_) {
    return home.send(loop_.index(), Task([self = shared_from_this(), succeeded](Loop& back) {
                       self->report(back, succeeded);
                     }));
  }
  is_accepted_ &= succeeded;
  if (--reports_left_ == 0) (this->*next_)();
}

void RunningCommit::after_sync(Step next) {
  if (store_of(loop_).failed()) return refuse();
  journal_of(loop_).when_commit_is_durable([self = shared_from_this(), next](bool durable) {
    durable ? ((*self).*next)() : self->refuse();
  });
}

// The claims of others are cautious and end soon, so they are no reason for a refusal. The wait has
// a deadline because deletions of queues wait for this commit.
void RunningCommit::await_disk(MonotonicMs deadline) {
  constexpr MonotonicMs kPollMs = 2;
  has_disk_ = has_disk_ || claim_commit_space(loop_, commit_);
  if (has_disk_)
    return run_round(&CommitShare::has_unplaced, &RunningCommit::check_share,
                     &RunningCommit::reserve_next);
  if (loop_.now() >= deadline || !disk_budget_of(loop_).has_room_without_claims(
                                     queue::store::DiskUse::kCommit, commit_.disk_bytes)) {
    if (commit_.lacks_disk) *commit_.lacks_disk = true;
    return refuse();
  }
  loop_.call_at(loop_.now() + kPollMs,
                [self = shared_from_this(), deadline](Loop&) { self->await_disk(deadline); });
}

void RunningCommit::release_disk() {
  if (!std::exchange(has_disk_, false) || commit_.disk_bytes == 0) return;
  const auto release = [bytes = commit_.disk_bytes](Loop& loop) {
    disk_budget_of(loop).release(bytes);
  };
  if (store_of(loop_).has_pending()) return journal_of(loop_).when_written(release);
  release(loop_);
}

// All commits reserve in the order of the loops, so two cannot each take room that the other needs.
void RunningCommit::reserve_next() {
  if (!is_accepted_) return refuse();
  const auto share = std::ranges::find_if(shares_, &CommitShare::needs_room);
  if (share == shares_.end()) return place();
  next_ = &RunningCommit::reserve_next;
  run_share(static_cast<std::uint16_t>(share - shares_.begin()), &RunningCommit::reserve_share);
}

void RunningCommit::place() {
  run_round(&CommitShare::has_unplaced, &RunningCommit::place_share, &RunningCommit::place_keys);
  note_ordered();
}

void RunningCommit::place_share(Loop& home) {
  CommitShare& share = shares_[home.index()];
  // The store may have forgotten such a queue already, so a crash would keep only the acks.
  if (QueueHost* leaving = commit_.stored_acks.empty() ? nullptr : share.find_leaving(home))
    return leaving->when_decided([self = shared_from_this(), &home] { self->place_share(home); });
  const bool has_room = is_reserved_ || share.reserve(home, commit_);
  if (has_room) share.place(home, commit_);
  report(home, has_room);
}

void RunningCommit::place_keys() {
  if (!is_accepted_) return refuse();
  if (is_taken_.empty()) return await_originals();
  std::vector<bool> is_stored(first_key_);
  // A key that outlives such a copy would make the exchange drop a persistent resend.
  std::vector<bool> has_transient_copy(first_key_);
  for (const CommitShare& share : shares_) {
    for (const CommitShare::Copy& copy : share.copies()) {
      if (!copy.is_taken) continue;
      is_taken_[copy.publish] = true;
      if (copy.is_storable) {
        is_stored[copy.publish] = true;
      } else if (!commit_.publishes[copy.publish].message->persistent()) {
        has_transient_copy[copy.publish] = true;
      }
    }
  }
  for (std::size_t i = 0; i < first_key_; ++i) {
    const auto claims = commit_.publishes[i].claims;
    if (!claims || !is_stored[i] || has_transient_copy[i]) continue;
    for (const auto& claim : claims->claims()) {
      if (!claim.key_queue) continue;
      shares_[claim.key_queue->loop].add(commit_.publishes.size(), *claim.key_queue);
      commit_.publishes.push_back({key_of(*commit_.publishes[i].message, *claim.cache), {}});
    }
  }
  is_reserved_ = true;
  run_round(&CommitShare::has_unplaced, &RunningCommit::place_share,
            &RunningCommit::await_originals);
}

// The original of a dropped duplicate stands in for it, and so must be durable before the acks.
void RunningCommit::await_originals() {
  using enum CommitShare::Duplicates;
  auto duplicates = kNone;
  for (const CommitShare& share : shares_) duplicates = std::max(duplicates, share.duplicates());
  for (const Commit::Publish& publish : commit_.publishes) {
    if (publish.claims && publish.claims->is_duplicate())
      duplicates =
          std::max(duplicates, publish.claims->originals_accepted() ? kOfWritten : kOfUnwritten);
  }
  if (duplicates == kNone) return write();
  if (duplicates == kOfUnwritten) return write_apart();
  // A loop writes its records before it answers.
  round_trip_to_all(
      loop_, [self = shared_from_this()](Loop&) { self->after_sync(&RunningCommit::write); });
}

// Two commits may have each other's originals, so neither can wait before it writes its messages.
// The keys and the acks follow in a second chain.
void RunningCommit::write_apart() {
  store_of(loop_).write_commit(take_records(first_key_), {});
  decide_claims();
  queues_of(loop_).duplicate_confirms().after_originals([self = shared_from_this()] {
    const auto lacks_original = [](const Commit::Publish& publish) {
      return publish.claims && !publish.claims->originals_accepted();
    };
    if (std::ranges::any_of(self->commit_.publishes, lacks_original)) {
      self->is_accepted_ = false;
      self->commit_.stored_acks.clear();
      for (CommitShare& share : self->shares_) share.drop_settlements();
    }
    self->after_sync(&RunningCommit::write);
  });
}

RunningCommit::Records RunningCommit::take_records(std::size_t end) {
  const std::size_t begin = std::exchange(records_taken_, end);
  Records records(end - begin);
  for (const CommitShare& share : shares_) {
    for (const CommitShare::Copy& copy : share.copies()) {
      if (!copy.target || copy.publish < begin || copy.publish >= end) continue;
      auto& record = copy.delayed ? records.emplace_back() : records[copy.publish - begin];
      if (!record.message)
        record.message = copy.delayed ? copy.delayed : commit_.publishes[copy.publish].message;
      record.targets.push_back(*copy.target);
    }
  }
  std::erase_if(records, [](const auto& record) { return record.targets.empty(); });
  return records;
}

void RunningCommit::decide_claims() {
  if (claiming_ == 0) return;
  for (std::size_t i = 0; i < is_taken_.size(); ++i) {
    if (const auto& claims = commit_.publishes[i].claims)
      claims->decide(is_accepted_ && is_taken_[i]);
  }
  queues_of(loop_).duplicate_confirms().claiming().end(std::exchange(claiming_, 0));
}

void RunningCommit::write() {
  const Records records = take_records(commit_.publishes.size());
  const bool has_acks = !commit_.stored_acks.empty();
  if (has_acks) pinned_file_ = store_of(loop_).pin_journal();
  store_of(loop_).write_commit(records, commit_.stored_acks);
  decide_claims();
  note_decided(is_accepted_);
  commit_.publishes.clear();
  // A power cut may lose the chain and keep a later record. So the queues must write nothing that
  // would stand for only a part of the commit.
  const bool has_settlements = !commit_.settlements.empty();
  const bool is_divisible =
      records.empty() ? has_acks && !settles_one_queue_ : records.size() > 1 || has_settlements;
  if (is_divisible) return after_sync(&RunningCommit::finish);
  // A commit of acks also makes the client's earlier acks durable.
  answers_after_sync_ = !records.empty() || has_settlements;
  finish();
}

void RunningCommit::finish() {
  release_disk();
  run_round(&CommitShare::needs_finish, &RunningCommit::finish_share, &RunningCommit::end);
  if (!has_returns_) answer();
}

void RunningCommit::finish_share(Loop& home) {
  // Nothing else waits for end(), and a report would wake the client's loop once more.
  if (pinned_file_ == 0 && !has_returns_) return shares_[home.index()].finish(home, [](bool) {});
  shares_[home.index()].finish(
      home, [self = shared_from_this(), &home](bool durable) { self->report(home, durable); });
}

void RunningCommit::end() {
  if (pinned_file_ != 0) store_of(loop_).unpin_journal(pinned_file_);
  if (has_returns_) answer();
}

void RunningCommit::refuse() {
  release_disk();
  is_accepted_ = false;
  bool counts_loss = commit_.seq == 0;
  for (std::uint16_t index = 0; index < loop_.loops().count(); ++index) {
    if (!shares_[index].has_unplaced()) continue;
    const bool counts = shares_[index].refused_by() && std::exchange(counts_loss, false);
    loop_.tell(index, Task([self = shared_from_this(), counts](Loop& home) {
                 CommitShare& share = self->shares_[home.index()];
                 share.cancel_reservations(home);
                 if (QueueHost* full = counts ? queues_of(home).find(*share.refused_by()) : nullptr)
                   discard_refused(home, *full, self->commit_.publishes.front().message);
               }));
  }
  decide_claims();
  note_decided(false);
  note_ordered();
  answer();
}

void RunningCommit::answer() {
  const PublishedMail outcome{commit_.from, commit_.seq, is_accepted_, bytes_};
  if (answers_after_sync_ && commit_.seq != 0) return journal_of(loop_).send_when_durable(outcome);
  if (!is_starting_) return loop_.tell(commit_.from.loop, outcome);
  has_ended_at_once_ = true;
}

}  // namespace

Published commit_atomically(Loop& loop, Commit commit) {
  const bool has_disk = claim_commit_space(loop, commit);
  // A commit that waits must stay here, where it keeps later publishes from overtaking it.
  const std::uint16_t home = has_disk ? loop_for_commit(commit) : loop.index();
  if (home == loop.index())
    return std::make_shared<RunningCommit>(loop, std::move(commit), has_disk)
        ->start(/*always_mails=*/false);
  const Published published{.bytes_under_way = bytes_of_commit(commit),
                            .outcomes = commit.seq == 0 ? 0U : 1U};
  const Task ordered = std::exchange(commit.on_ordered, nullptr);
  const auto running =
      std::make_shared<RunningCommit>(loop.loops().at(home), std::move(commit), has_disk);
  loop.send(home, Task([running](Loop&) { running->start(/*always_mails=*/true); }));
  if (ordered) ordered(loop);
  return published;
}

}  // namespace leveret::server
