#include "server/core/queues/joint_publish.h"

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publishing.h"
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
  // Empty: all queues take it.
  std::function<bool(const QueueHost&)> takes;
  // A dead letter's: its own record must be there before the one that moves it.
  std::optional<queue::store::QueueSeq> source;
  // All loops have told their places.
  std::function<void(Loop&, const Joint&)> finish;
  std::function<void()> durable;  // a dead letter's
  std::size_t loops_left = 0;
  std::map<std::uint16_t, Targets> held;  // by loop
  bool past_limits = false;
  bool accepted = true;
  bool taken = false;  // by any queue, be it one that stores nothing
  // Some queue has it in a record of its own, or has its duplicate in an earlier one.
  bool stored_apart = false;
  bool awaits_original = false;

  Targets all() const {
    Targets targets;
    for (const auto& [index, part] : held) targets.insert(targets.end(), part.begin(), part.end());
    return targets;
  }
};

struct Part {
  bool refused = false;
  bool taken = false;
  bool stored_apart = false;
  bool awaits_original = false;
  Targets targets;
};

Part publish_here(Loop& loop, const Joint& joint, const std::vector<QueueId>& queues) {
  Part part;
  queue::store::OpenRecord record(store_of(loop), joint.message);
  for (const QueueId& id : queues) {
    QueueHost* host = queues_of(loop).find(id);
    if (host == nullptr || (joint.takes && !joint.takes(*host))) continue;
    part.awaits_original |= host->has_unwritten_original();
    (host->publish_unwritten(joint.message, joint.past_limits) ? part.taken : part.refused) = true;
    part.stored_apart |= host->settings().delays || host->settings().deduplicates;
  }
  bool apart = false;
  part.targets = record.hold(&apart);
  part.stored_apart |= apart;
  return part;
}

void release(Loop& loop, const Joint& joint) {
  for (const auto& [index, targets] : joint.held) {
    if (index == loop.index()) {
      store_of(loop).release(targets);
    } else {
      // This mail leaves the loop behind the record.
      loop.send(index, Task([targets = targets](Loop& home) { store_of(home).release(targets); }));
    }
  }
}

void take(Loop& loop, const std::shared_ptr<Joint>& joint, std::uint16_t index, Part part) {
  joint->accepted &= !part.refused;
  joint->taken |= part.taken;
  joint->stored_apart |= part.stored_apart;
  joint->awaits_original |= part.awaits_original;
  if (!part.targets.empty()) joint->held[index] = std::move(part.targets);
  if (--joint->loops_left > 0) return;
  const auto complete = [&loop, joint] {
    joint->finish(loop, *joint);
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

// Gives the message to these queues of `home`, and answers with the places that it has got.
void place(Loop& home, const std::shared_ptr<Joint>& joint, const std::vector<QueueId>& queues,
           const Reply<Part>& reply) {
  if (joint->source) {
    // The record takes a dead letter out of the queue where it died, so the letter must not go down
    // with the one that it comes to. Clients' messages are not confirmed before that is decided.
    for (const QueueId& id : queues) {
      QueueHost* host = queues_of(home).find(id);
      if (host == nullptr || !host->is_leaving()) continue;
      return host->when_decided(
          [&home, joint, queues, reply] { place(home, joint, queues, reply); });
    }
  }
  reply(home, publish_here(home, *joint, queues));
}

void start(Loop& loop, const std::shared_ptr<Joint>& joint, const std::vector<QueueId>& queues) {
  std::map<std::uint16_t, std::vector<QueueId>> by_loop;
  for (const QueueId& id : queues) by_loop[id.loop].push_back(id);
  joint->loops_left = by_loop.size();
  for (auto& [index, ids] : by_loop) {
    const auto placed = [joint, home = index](Loop& back, Part part) {
      take(back, joint, home, std::move(part));
    };
    if (index == loop.index()) {
      place(loop, joint, ids, placed);
      continue;
    }
    const auto question = [joint, ids = std::move(ids)](Loop& home, const Reply<Part>& reply) {
      place(home, joint, ids, reply);
    };
    ask<Part>(loop, index, question, placed);
  }
}

// Writes a dead letter into its new queues, and out of the one it died in.
void write_letter(Loop& loop, const Joint& joint, queue::store::QueueStore::Key source,
                  const queue::Effect& dead) {
  queue::store::QueueStore& store = store_of(loop);
  if (!joint.stored_apart) return store.write_held(joint.message, joint.all(), source, dead);
  store.write_held(joint.message, joint.all());
  // The letter's other record may still get lost, and this one be kept. Who waits for the
  // settlement, too, is told after this.
  store.when_durable([&store, source, dead](bool durable) {
    if (durable && dead.appended) store.settle(source, dead);
  });
}

}  // namespace

void publish_jointly(Loop& loop, const JointPublish& publish, const std::vector<QueueId>& queues) {
  auto joint = std::make_shared<Joint>();
  joint->message = publish.message;
  const std::uint64_t bytes = publish.message->footprint();
  joint->finish = [from = publish.from, seq = publish.publish_seq, bytes](Loop& home,
                                                                          const Joint& done) {
    const Targets all = done.all();
    store_of(home).write_held(done.message, all);
    PublishedMail answer{from, seq, done.accepted, bytes};
    if ((!all.empty() || done.stored_apart) && seq != 0) {
      confirm_when_durable(home, answer, done.awaits_original);
    } else {
      home.tell(from.loop, answer);
    }
  };
  start(loop, joint, queues);
}

void dead_letter_jointly(Loop& loop, const JointLetter& letter,
                         const std::vector<QueueId>& queues) {
  auto joint = std::make_shared<Joint>();
  joint->message = letter.message;
  joint->takes = letter.takes;
  joint->source = {letter.source, letter.dead.seq.value};
  joint->past_limits = letter.settle_kept != nullptr;
  joint->durable = letter.durable;
  joint->finish = [letter](Loop& home, const Joint& done) {
    const std::optional<queue::Effect> settle =
        letter.settle_kept ? letter.settle_kept(done.taken) : letter.dead;
    if (settle) {
      write_letter(home, done, letter.source, *settle);
    } else {
      store_of(home).write_held(done.message, done.all());
    }
    letter.moved();
  };
  // Until its record is written a saved state must have the letter. One that is kept is in its
  // queue.
  if (!letter.settle_kept) store_of(loop).settle_later(letter.source, letter.dead);
  start(loop, joint, queues);
}

}  // namespace leveret::server
