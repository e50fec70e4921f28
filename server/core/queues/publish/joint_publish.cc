#include "server/core/queues/publish/joint_publish.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "exchange/types/deduplication_claims.h"
#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/delayed_message.h"
#include "server/core/queues/publish/publishing.h"
#include "server/core/queues/publish/queues_by_loop.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace {

using Targets = std::vector<queue::store::MessageTarget>;

// A message on its way to queues of several loops. Touched on the publisher's loop only, but for
// what never changes.
struct Joint {
  queue::MessageRef message;
  QueuesByLoop queues;
  // Empty: all queues take it.
  std::function<bool(const QueueHost&)> takes;
  // A dead letter's: its own record must be there before the one that moves it.
  std::optional<queue::store::QueueSeq> source;
  // All loops have told their places.
  std::function<void(Loop&, const Joint&)> finish;
  std::function<void()> durable;  // a dead letter's
  std::size_t loops_left = 0;
  std::map<std::uint16_t, Targets> held;  // by loop, until release()
  WhenFull when_full = WhenFull::kRefuse;
  bool is_unconfirmed = false;  // a publish whose client is not told of a refusal
  LetterOutcome outcome;
  bool accepted = true;
  bool taken = false;  // by any queue, be it one that stores nothing
  // Some queue has it in a record of its own, or has its duplicate in an earlier one.
  bool stored_apart = false;
  bool awaits_original = false;

  // The rest is for a message that has claimed a deduplication value.
  std::shared_ptr<exchange::DeduplicationClaims> claims;
  std::uint64_t claiming = 0;  // its number in DuplicateConfirms::claiming()
  bool has_one_queue = false;
  bool stored = false;        // by a queue that has accepted it, or would have been
  bool other_record = false;  // some queue does have it in another record
  // A transient message that some queue does not store. Its key would outlive that copy, and make
  // the exchange drop a persistent resend.
  bool has_transient_copy = false;
  bool keys_placed = false;
  queue::MessageRef held_back;  // what the record holds instead of `message`, if anything

  const queue::MessageRef& recorded() const { return held_back ? held_back : message; }
  bool lacks_keys() const {
    return claims && !keys_placed && accepted && stored && !has_transient_copy &&
           claims->has_key_queue();
  }
  Targets all() const {
    std::size_t count = 0;
    for (const auto& [index, part] : held) count += part.size();
    Targets targets;
    targets.reserve(count);
    for (const auto& [index, part] : held) targets.insert(targets.end(), part.begin(), part.end());
    return targets;
  }
};

struct Part {
  LetterOutcome outcome;
  bool refused = false;
  bool taken = false;
  bool stored_apart = false;
  bool awaits_original = false;
  bool stored = false;
  bool other_record = false;
  bool has_transient_copy = false;
  queue::MessageRef held_back;
  Targets targets;

  void note(const QueueHost& host, bool accepted) {
    (accepted ? taken : refused) = true;
    outcome.note(host, accepted);
  }
};

Part publish_here(Loop& loop, const Joint& joint, const std::vector<QueueId>& queues) {
  Part part;
  queue::store::OpenRecord record(store_of(loop), joint.message);
  for (const QueueId& id : queues) {
    QueueHost* host = queues_of(loop).find(id);
    if (host == nullptr) {
      // A dead letter or a delayed message is counted by its outcome.
      if (!joint.durable) queues_of(loop).discard_for_deleted_queue(id, joint.message);
      continue;
    }
    if (joint.takes && !joint.takes(*host)) {
      part.outcome.cycle = true;
      continue;
    }
    if (host->core().stores(*joint.message)) {
      part.stored = true;
    } else if (!joint.message->persistent()) {
      part.has_transient_copy = true;
    }
    // A delay queue stores a changed copy. If no other queue needs the record, the copy can share
    // it with the keys.
    if (joint.claims && joint.has_one_queue && host->settings().delays) {
      part.held_back = hold_back(*joint.message, loop.wall_ms());
      part.note(*host, host->publish_held_unwritten(part.held_back));
      continue;
    }
    part.awaits_original |= host->has_unwritten_original();
    // A consumer without acknowledgements would get the message before its key is written, and
    // after a crash once more.
    const bool waits_for_key = joint.claims && joint.claims->has_key_queue() &&
                               host->stream() == nullptr && host->core().stores(*joint.message);
    if (waits_for_key) host->core().hold_deliveries(true);
    const bool accepted =
        joint.when_full == WhenFull::kWait
            ? queues_of(loop).waiting_queues().publish_unwritten(*host, joint.message)
            : host->publish_unwritten(joint.message, joint.when_full == WhenFull::kEnter);
    part.note(*host, accepted);
    if (!accepted && joint.is_unconfirmed) discard_refused(loop, *host, joint.message);
    if (waits_for_key) host->on_lease_changed();  // sets the hold to what it was
    part.stored_apart |= host->settings().delays || host->settings().deduplicates;
  }
  part.targets = record.hold(&part.other_record);
  part.stored_apart |= part.other_record;
  return part;
}

Part publish_key_here(Loop& loop, const QueueId& key_queue, const queue::MessageRef& key) {
  Part part;
  QueueHost* host = queues_of(loop).find(key_queue);
  if (host == nullptr) return part;
  queue::store::OpenRecord record(store_of(loop), key);
  host->publish_unwritten(key);
  part.targets = record.hold();
  return part;
}

void release(Loop& loop, Joint& joint) {
  for (auto& [index, targets] : joint.held) {
    if (index == loop.index()) {
      store_of(loop).release(targets);
    } else {
      // This mail leaves the loop behind the record.
      loop.send(index, Task([targets = std::move(targets)](Loop& home) {
                  store_of(home).release(targets);
                }));
    }
  }
}

void take(Loop& loop, const std::shared_ptr<Joint>& joint, std::uint16_t index, Part part);

// Adds the key queues to the targets of the record. This comes after all other queues have
// answered, so that a refused message neither leaves a key nor pushes an old one out.
void place_keys(Loop& loop, const std::shared_ptr<Joint>& joint) {
  joint->keys_placed = true;
  joint->loops_left = 1;
  for (const auto& claim : joint->claims->claims()) {
    if (!claim.key_queue) continue;
    ++joint->loops_left;
    const QueueId id = *claim.key_queue;
    const queue::MessageRef key = key_of(*joint->message, *claim.cache);
    if (id.loop == loop.index()) {
      take(loop, joint, id.loop, publish_key_here(loop, id, key));
      continue;
    }
    ask<Part>(
        loop, id.loop,
        [id, key](Loop& home, const Reply<Part>& reply) {
          reply(home, publish_key_here(home, id, key));
        },
        [joint, id](Loop& back, Part part) { take(back, joint, id.loop, std::move(part)); });
  }
  take(loop, joint, loop.index(), {});
}

// For a message that some queue has in another record. A power cut may lose that record and keep a
// later one, and a key without its message would drop the resend. So the keys get a record of their
// own once the message is durable. then() runs when that record is made, or the store has failed.
void store_keys_afterwards(Loop& loop, const Joint& done, const std::function<void()>& then) {
  auto keys = std::make_shared<Joint>();
  keys->claims = done.claims;
  keys->message = key_of(*done.message, *done.claims->claims().front().cache);
  keys->finish = [then](Loop& home, const Joint& placed) {
    store_of(home).write_held(placed.message, placed.all());
    then();
  };
  queues_of(loop).duplicate_confirms().after_originals([&loop, keys, then] {
    if (store_of(loop).failed()) return then();
    store_of(loop).when_durable(
        [&loop, keys, then](bool durable) { durable ? place_keys(loop, keys) : then(); });
  });
}

void take(Loop& loop, const std::shared_ptr<Joint>& joint, std::uint16_t index, Part part) {
  joint->accepted &= !part.refused;
  joint->outcome |= part.outcome;
  joint->taken |= part.taken;
  joint->stored_apart |= part.stored_apart;
  joint->awaits_original |= part.awaits_original;
  joint->stored |= part.stored;
  joint->other_record |= part.other_record;
  joint->has_transient_copy |= part.has_transient_copy;
  if (part.held_back) joint->held_back = std::move(part.held_back);
  if (!part.targets.empty()) {
    Targets& held = joint->held[index];
    if (held.empty()) {
      held = std::move(part.targets);
    } else {
      held.insert(held.end(), part.targets.begin(), part.targets.end());
    }
  }
  if (--joint->loops_left > 0) return;
  if (joint->lacks_keys() && !joint->other_record) return place_keys(loop, joint);
  const auto complete = [&loop, joint] {
    if (joint->claims) joint->claims->decide(joint->accepted && joint->taken);
    joint->finish(loop, *joint);
    if (joint->claiming != 0) queues_of(loop).duplicate_confirms().claiming().end(joint->claiming);
    if (!joint->source) return release(loop, *joint);
    // Until the record is durable a power cut would put the letter back where it died, and whoever
    // had got it here would get it again without the redelivered flag.
    store_of(loop).when_durable([&loop, joint](bool durable) {
      if (!durable) return;
      release(loop, *joint);
      joint->durable();
    });
  };
  if (joint->source && store_of(loop).when_released(*joint->source, complete)) return;
  complete();
}

// Gives the message to its queues on `home`, and answers with the places that it has got.
void place(Loop& home, const std::shared_ptr<Joint>& joint, const Reply<Part>& reply) {
  const std::vector<QueueId>& queues = joint->queues[home.index()];
  if (joint->source) {
    // The record takes a dead letter out of the queue where it died, so the letter must not go down
    // with the one that it comes to. Clients' messages are not confirmed before that is decided.
    for (const QueueId& id : queues) {
      QueueHost* host = queues_of(home).find(id);
      if (host == nullptr || !host->is_leaving()) continue;
      return host->when_decided([&home, joint, reply] { place(home, joint, reply); });
    }
  }
  if (joint->when_full == WhenFull::kWait) {
    WaitingQueues& waiting = queues_of(home).waiting_queues();
    if (!waiting.prepare(queues, *joint->message))
      return waiting.defer(queues, [&home, joint, reply] { place(home, joint, reply); });
  }
  if (!joint->claims) return reply(home, publish_here(home, *joint, queues));
  // A message that dies at once must stay in the record with its keys. Its dead letter would
  // otherwise take its place, in another record.
  Part part;
  queues_of(home).dead_letters().run_after([&] { part = publish_here(home, *joint, queues); });
  reply(home, std::move(part));
}

void start(Loop& loop, const std::shared_ptr<Joint>& joint, const std::vector<QueueId>& queues) {
  joint->queues = group_by_loop(queues, loop.loops().count());
  joint->loops_left = static_cast<std::size_t>(
      std::ranges::count_if(joint->queues, [](const auto& ids) { return !ids.empty(); }));
  joint->has_one_queue = queues.size() == 1;
  if (joint->claims) joint->claiming = queues_of(loop).duplicate_confirms().claiming().begin();
  for (std::uint16_t index = 0; index < loop.loops().count(); ++index) {
    if (joint->queues[index].empty()) continue;
    const auto placed = [joint, home = index](Loop& back, Part part) {
      take(back, joint, home, std::move(part));
    };
    if (index == loop.index()) {
      place(loop, joint, placed);
      continue;
    }
    const auto question = [joint](Loop& home, const Reply<Part>& reply) {
      place(home, joint, reply);
    };
    ask<Part>(loop, index, question, placed);
  }
}

// Writes a dead letter into its new queues, and out of the one it died in.
void write_letter(Loop& loop, const Joint& joint, queue::store::QueueStore::Key source,
                  const queue::Effect& dead) {
  queue::store::QueueStore& store = store_of(loop);
  if (!joint.stored_apart) return store.write_held(joint.recorded(), joint.all(), source, dead);
  store.write_held(joint.recorded(), joint.all());
  // The letter's other record may still get lost, and this one be kept. Who waits for the
  // settlement, too, is told after this.
  store.when_durable([&store, source, dead](bool durable) {
    if (durable && dead.appended) store.settle(source, dead);
  });
}

}  // namespace

void LetterOutcome::note(const QueueHost& host, bool accepted) {
  offered = true;
  if (LoopBudget::has_target_backlog(host)) backlog_in = host.id();
  if (accepted) return;
  const config::QueueSettings& settings = host.settings();
  refused |=
      settings.overflow != config::Overflow::kRejectPublishDlx || !settings.dead_letter_exchange;
}

std::uint64_t publish_jointly(Loop& loop, const JointPublish& publish,
                              const std::vector<QueueId>& queues) {
  auto joint = std::make_shared<Joint>();
  joint->message = publish.message;
  joint->claims = publish.claims;
  if (publish.waits_for_room) joint->when_full = WhenFull::kWait;
  joint->is_unconfirmed = publish.publish_seq == 0;
  const std::uint64_t bytes = publish.message->footprint() + queues.size() * kBytesPerPlace;
  joint->finish = [from = publish.from, seq = publish.publish_seq, bytes](Loop& home,
                                                                          const Joint& done) {
    const Targets all = done.all();
    store_of(home).write_held(done.recorded(), all);
    PublishedMail answer{from, seq, done.accepted, bytes};
    const bool waits = done.when_full == WhenFull::kWait;
    if (waits && !done.accepted && !done.outcome.refused && seq != 0) {
      // A full queue has dead-lettered the message, perhaps on another loop. A retry would only
      // repeat that.
      answer.accepted = true;
      confirm_when_durable(home, answer, /*awaits_original=*/true);
    } else if (done.lacks_keys()) {
      store_keys_afterwards(home, done,
                            [&home, answer] { journal_of(home).send_when_durable(answer); });
    } else if ((!all.empty() || done.stored_apart) && seq != 0) {
      confirm_when_durable(home, answer, done.awaits_original);
    } else if (done.claims || waits) {
      // All queues may be on this loop. The publisher then does not expect the answer yet.
      home.send(from.loop, answer);
    } else {
      home.tell(from.loop, answer);
    }
  };
  start(loop, joint, queues);
  return bytes;
}

void dead_letter_jointly(Loop& loop, const JointLetter& letter,
                         const std::vector<QueueId>& queues) {
  auto joint = std::make_shared<Joint>();
  joint->message = letter.message;
  joint->takes = letter.takes;
  joint->claims = letter.claims;
  joint->source = {letter.source, letter.dead.seq.value};
  joint->when_full = letter.when_full;
  joint->durable = letter.durable;
  joint->finish = [letter](Loop& home, const Joint& done) {
    const std::optional<queue::Effect> settle =
        letter.settle_kept ? letter.settle_kept(done.taken) : letter.dead;
    const bool is_taken_over = letter.answered && letter.answered(done.outcome, done.taken);
    if (settle && !is_taken_over) {
      write_letter(home, done, letter.source, *settle);
    } else {
      store_of(home).write_held(done.recorded(), done.all());
    }
    if (done.lacks_keys()) store_keys_afterwards(home, done, [] {});
    letter.moved();
  };
  // Until its record is written a saved state must have the letter. One that is kept is in its
  // queue.
  if (!letter.settle_kept) store_of(loop).settle_later(letter.source, letter.dead);
  start(loop, joint, queues);
}

}  // namespace leveret::server
