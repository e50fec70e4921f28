#include "server/queues/joint_publish.h"

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "queue/store/open_record.h"
#include "server/amqp/session.h"
#include "server/loop/loop.h"
#include "server/queues/queue_host.h"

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
  Targets targets;
};

Part publish_here(Loop& loop, const Joint& joint, const std::vector<QueueId>& queues) {
  Part part;
  queue::store::OpenRecord record(loop.store(), joint.message);
  for (const QueueId& id : queues) {
    QueueHost* host = loop.find_queue(id);
    if (host == nullptr || (joint.takes && !joint.takes(*host))) continue;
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
      loop.store().release(targets);
    } else {
      // Leaves this loop behind the record.
      loop.send(index, Task([targets = targets](Loop& home) { home.store().release(targets); }));
    }
  }
}

void take(Loop& loop, const std::shared_ptr<Joint>& joint, std::uint16_t index, Part part) {
  joint->accepted &= !part.refused;
  joint->taken |= part.taken;
  joint->stored_apart |= part.stored_apart;
  if (!part.targets.empty()) joint->held[index] = std::move(part.targets);
  if (--joint->loops_left > 0) return;
  const auto complete = [&loop, joint] {
    joint->finish(loop, *joint);
    if (!joint->source) return release(loop, *joint);
    // Before that a power cut would put it back where it died, and whoever had got it here would
    // get it again without the redelivered flag.
    loop.store().when_durable([&loop, joint](bool durable) {
      if (!durable) return;
      release(loop, *joint);
      joint->durable();
    });
  };
  if (joint->source && loop.store().when_released(*joint->source, complete)) return;
  complete();
}

// Gives these queues of `home` the message, and tells loop `from`.
void hand_out(Loop& home, const std::shared_ptr<Joint>& joint, const std::vector<QueueId>& queues,
              std::uint16_t from) {
  if (joint->source) {
    // Its record takes a dead letter out of the queue where it died, so it must not go down with
    // the one that it comes to. Clients' messages are not confirmed before that is decided.
    for (const QueueId& id : queues) {
      QueueHost* host = home.find_queue(id);
      if (host == nullptr || !host->is_leaving()) continue;
      return host->when_decided(
          [&home, joint, queues, from] { hand_out(home, joint, queues, from); });
    }
  }
  const auto part = std::make_shared<Part>(publish_here(home, *joint, queues));
  if (from == home.index()) return take(home, joint, from, std::move(*part));
  home.send(from, Task([joint, part, index = home.index()](Loop& back) {
              take(back, joint, index, std::move(*part));
            }));
}

void start(Loop& loop, const std::shared_ptr<Joint>& joint, const std::vector<QueueId>& queues) {
  std::map<std::uint16_t, std::vector<QueueId>> by_loop;
  for (const QueueId& id : queues) by_loop[id.loop].push_back(id);
  joint->loops_left = by_loop.size();
  for (auto& [index, ids] : by_loop) {
    if (index == loop.index()) {
      hand_out(loop, joint, ids, index);
      continue;
    }
    loop.send(index, Task([joint, ids = std::move(ids), from = loop.index()](Loop& home) {
                hand_out(home, joint, ids, from);
              }));
  }
}

// Into its new queues, and out of the one it died in.
void write_letter(Loop& loop, const Joint& joint, queue::store::QueueStore::Key source,
                  const queue::Effect& dead) {
  queue::store::QueueStore& store = loop.store();
  if (!joint.stored_apart) return store.write_held(joint.message, joint.all(), source, dead);
  store.write_held(joint.message, joint.all());
  // Its other record may still get lost, and this one be kept. Who waits for the settlement, too,
  // is told after this.
  store.when_durable([&store, source, dead](bool durable) {
    if (durable && dead.appended) store.settle(source, dead);
  });
}

}  // namespace

void publish_jointly(Loop& loop, Session& session, const JointPublish& publish,
                     const std::vector<QueueId>& queues) {
  auto joint = std::make_shared<Joint>();
  joint->message = publish.message;
  const std::uint64_t bytes = publish.message->footprint();
  session.add_in_flight(bytes);
  joint->finish = [from = publish.from, seq = publish.publish_seq, bytes](Loop& home,
                                                                          const Joint& done) {
    const Targets all = done.all();
    home.store().write_held(done.message, all);
    PublishedMail answer{from, seq, done.accepted, bytes};
    if ((!all.empty() || done.stored_apart) && seq != 0) {
      home.send_when_durable(std::move(answer));
    } else {
      home.answer_published(answer);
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
      home.store().write_held(done.message, done.all());
    }
    letter.moved();
  };
  // Until then a saved state must have it. One that is kept is in its queue.
  if (!letter.settle_kept) loop.store().settle_later(letter.source, letter.dead);
  start(loop, joint, queues);
}

}  // namespace leveret::server
