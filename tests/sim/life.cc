#include "tests/sim/life.h"

#include <algorithm>
#include <iterator>
#include <type_traits>

#include "queue/store/open_record.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

using namespace queue;
using namespace queue::store;

Life::Life(FakeDisk& disk, SimClock& clock, Random& random, Ledger& ledger, Plan& plan)
    : disk_(disk), clock_(clock), random_(random), ledger_(ledger), plan_(plan) {
  Store::Options options;
  options.journal_file_bytes = plan_.journal_file_bytes;
  options.journal_bytes = plan_.journal_bytes;
  options.rewrite_bytes = plan_.rewrite_bytes;
  options.reserve_bytes = plan_.journal_file_bytes;
  options.random = [this] { return random_(); };
  options.on_failed = [this](const std::string& what) {
    trace("  failed: %s", what.c_str());
    failed_ = true;
  };
  options.on_damage = [this](const Damage& damage) {
    trace("  damage in %s at %lu, %lu bytes: %s", damage.file.c_str(), damage.offset, damage.bytes,
          damage.what.c_str());
    if (!ledger_.damaged()) throw Violation("damage reported in " + damage.file);
  };
  options.on_disk_trouble = [](const std::string& what) { trace("  trouble: %s", what.c_str()); };
  store_ = std::make_unique<Store>(disk_, clock_, worker_, std::move(options));
  known_file_ = journal().current_file();

  loops_.resize(plan_.loops);
  std::vector<QueueStore*> stores;
  std::vector<std::function<void(std::function<void()>)>> posts;
  for (Loop& loop : loops_) {
    posts.emplace_back([&loop](std::function<void()> task) { loop.tasks.push_back(task); });
    loop.store = store_->make_queue_store(posts.back());
    stores.push_back(loop.store.get());
  }
  store_->set_loops(std::move(stores), std::move(posts));
}

Host* Life::host(QueueName name) {
  const auto at = hosts_.find(name);
  return at == hosts_.end() ? nullptr : at->second.get();
}

void Life::add_queue(const QueuePlan& plan) {
  hosts_.emplace(plan.name, std::make_unique<Host>(*this, plan));
}

void Life::remove_queue(QueueName name) {
  host(name)->clear_for_deletion();
  hosts_.erase(name);
}

void Life::note(std::size_t loop, const Note& note, std::uint64_t seq) {
  ledger_.asked(note);
  const auto held = held_.find({note.queue, seq});
  (held == held_.end() ? loops_[loop].notes : held->second).push_back(note);
}

void Life::note_settled(std::size_t loop, QueueName queue, const Copy& copy) {
  if (const Host* home = host(queue); home != nullptr && home->publishing() == copy.id) {
    // It dies while it is published: nothing is written of it.
    std::erase_if(loops_[loop].notes,
                  [&](const Note& other) { return other.queue == queue && other.id == copy.id; });
  }
  note(loop, {Note::Kind::kSettle, queue, copy.id, 0}, copy.seq);
}

void Life::ack_elsewhere(std::size_t loop, Host& host, std::uint64_t seq) {
  trace("  loop %zu acknowledges seq %lu of queue %lu", loop, seq, host.name());
  host.no_longer_held(seq);
  Copy& copy = ledger_.at_seq(host.name(), seq);
  if (copy.persistent) {
    loops_[loop].store->settle_elsewhere(host.key(), MessageSeq(seq));
    const Note settled{Note::Kind::kSettle, host.name(), copy.id, 0};
    ledger_.asked(settled);
    // Its record may come behind this; then the settlement of its own loop counts.
    if (!held_.contains({host.name(), seq})) loops_[loop].notes.push_back(settled);
    copy.settled_elsewhere = true;
  }
  send(loop, host.plan().loop, [this, queue = host.name(), seq] {
    if (Host* home = this->host(queue)) home->ack(seq);
  });
}

void Life::send(std::size_t from, std::size_t to, std::function<void()> task) {
  loops_[from].outbox.emplace_back(to, std::move(task));
}

void Life::turn(std::size_t index, const std::function<void()>& work) {
  Loop& loop = loops_[index];
  loop.store->begin_turn();
  if (failed_ && !std::exchange(loop.told_of_failure, true)) loop.store->fail();
  auto tasks = std::exchange(loop.tasks, {});
  for (const auto& task : tasks) task();
  loop.store->run_durable(journal().durable());
  if (work) work();
  for (const auto& [name, host] : hosts_) {
    if (host->plan().loop == index && host->dirty()) host->pump();
  }
  // What comes up while this writes is written next time, and leaves then.
  const std::size_t notes = loop.notes.size();
  const std::size_t deliveries = loop.deliveries.size();
  const std::size_t mails = loop.outbox.size();
  const auto position = loop.store->write_turn();
  if (journal().failure()) failed_ = true;
  if (!position) return;
  flush(index, *position, {notes, deliveries, mails});
  loop.store->continue_collecting();
  if (journal().current_file() != known_file_) {
    known_file_ = journal().current_file();
    trace("  journal goes on in file %u", known_file_);
    store_->save_state(false);
    if (chance(random_, 70)) journal().prepare();
  }
}

void Life::flush(std::size_t index, JournalPosition position, const Said& said) {
  Loop& loop = loops_[index];
  const auto take = [](auto* all, std::size_t count) {
    std::remove_reference_t<decltype(*all)> first;
    const auto end = all->begin() + static_cast<std::ptrdiff_t>(count);
    std::move(all->begin(), end, std::back_inserter(first));
    all->erase(all->begin(), end);
    return first;
  };
  ledger_.written(take(&loop.notes, said.notes), position);
  for (const Delivery& delivery : take(&loop.deliveries, said.deliveries)) {
    if (Copy* copy = ledger_.find(delivery.queue, delivery.id)) copy->seen = true;
    Host* host = this->host(delivery.queue);
    if (host != nullptr && !delivery.no_ack) host->now_held(delivery.seq);
  }
  for (auto& [to, task] : take(&loop.outbox, said.mails)) {
    loops_[to].tasks.push_back(std::move(task));
  }
}

void Life::sync() {
  const bool synced = journal().sync();
  trace("  sync: durable up to %lu", journal().durable());
  if (!synced) failed_ = true;
}

bool Life::idle() const {
  return worker_.idle() && std::all_of(loops_.begin(), loops_.end(), [](const Loop& loop) {
           return loop.tasks.empty() && !loop.store->needs_turn() && !loop.store->waits();
         });
}

void Life::settle_down() {
  for (int i = 0; i < 1000; ++i) {
    for (std::size_t loop = 0; loop < loops_.size(); ++loop) turn(loop, nullptr);
    while (!worker_.idle()) worker_.run_one();
    sync();
    if (idle()) return;
  }
  throw Violation("the store never comes to rest");
}

void Life::confirm_when_durable(std::size_t loop, Id id, const std::vector<QueueName>& queues) {
  loops_[loop].store->when_durable([this, id, queues](bool durable) {
    if (!durable) return;
    trace("  message %lu confirmed", id);
    for (QueueName queue : queues) {
      Copy* copy = ledger_.find(queue, id);
      if (copy == nullptr || !copy->persistent) continue;
      const bool safe =
          copy->publish.stage == Stage::kSafe ||
          (copy->publish.stage == Stage::kWritten && copy->publish.at <= journal().durable());
      if (!safe && copy->settle.stage == Stage::kNone) {
        throw Violation("message " + std::to_string(id) + " confirmed before it was durable");
      }
    }
  });
}

void Life::publish(std::size_t index, const Message::Parts& parts, std::size_t body_size,
                   const std::vector<QueueName>& queues) {
  const Id id = ledger_.new_id();
  trace("  loop %zu publishes message %lu, %zu bytes%s", index, id, body_size,
        parts.persistent ? "" : ", transient");
  const MessageRef message = Message::create(parts, make_body(id, body_size));
  Loop& loop = loops_[index];
  const bool remote = std::any_of(queues.begin(), queues.end(),
                                  [&](QueueName name) { return host(name)->plan().loop != index; });
  if (remote && queues.size() > 1 && message->persistent()) {
    return publish_jointly(index, id, message, queues);
  }
  OpenRecord record(*loop.store, message);
  for (QueueName name : queues) {
    Host& target = *host(name);
    if (target.plan().loop == index) {
      target.publish(message, id);
      continue;
    }
    const std::size_t home = target.plan().loop;
    send(index, home, [this, home, id, name, message] {
      Loop& there = loops_[home];
      OpenRecord own(*there.store, message);
      if (Host* alive = host(name)) alive->publish(message, id);
      if (own.close()) confirm_when_durable(home, id, {name});
    });
  }
  if (record.close()) confirm_when_durable(index, id, queues);
}

void Life::publish_jointly(std::size_t index, Id id, const MessageRef& message,
                           const std::vector<QueueName>& queues) {
  auto joint = std::make_shared<Joint>();
  joint->id = id;
  joint->message = message;
  joint->from = index;
  joint->queues = queues;
  start_joint(joint);
}

void Life::start_joint(const std::shared_ptr<Joint>& joint) {
  const std::size_t index = joint->from;
  joint->parts_left = loops_.size();
  for (std::size_t home = 0; home < loops_.size(); ++home) {
    if (home == index) {
      joint->parts[home] = publish_part(home, *joint);
      if (--joint->parts_left == 0) complete_joint(joint);
      continue;
    }
    send(index, home, [this, joint, home] {
      auto part = std::make_shared<Part>(publish_part(home, *joint));
      send(home, joint->from, [this, joint, home, part] {
        joint->parts[home] = std::move(*part);
        if (--joint->parts_left == 0) complete_joint(joint);
      });
    });
  }
}

Life::Part Life::publish_part(std::size_t index, const Joint& joint) {
  Part part;
  Loop& loop = loops_[index];
  OpenRecord record(*loop.store, joint.message);
  for (QueueName name : joint.queues) {
    Host* target = host(name);
    if (target != nullptr && target->plan().loop == index) {
      target->publish(joint.message, joint.id, true);
    }
  }
  part.places = record.hold();
  for (const MessageTarget& place : part.places) held_[{place.place.queue, place.place.seq}] = {};
  // They are written by the loop that has heard of all parts.
  for (const Note& note : loop.notes) {
    if (note.kind == Note::Kind::kPublish && note.id == joint.id) part.notes.push_back(note);
  }
  std::erase_if(loop.notes, [&](const Note& note) {
    return note.kind == Note::Kind::kPublish && note.id == joint.id;
  });
  return part;
}

void Life::complete_joint(const std::shared_ptr<Joint>& joint) {
  if (joint->letter) {
    // The record of what died comes before the one that moves it.
    const QueueSeq place{joint->letter->key, joint->letter->effect.seq.value};
    const auto then = [this, joint] { finish_joint(*joint); };
    if (loops_[joint->from].store->when_released(place, then)) return;
  }
  finish_joint(*joint);
}

void Life::finish_joint(Joint& joint) {
  Loop& loop = loops_[joint.from];
  Places all;
  for (const auto& [home, part] : joint.parts) {
    all.insert(all.end(), part.places.begin(), part.places.end());
    loop.notes.insert(loop.notes.end(), part.notes.begin(), part.notes.end());
  }
  if (joint.letter) {
    finish_letter(joint, all);
  } else {
    loop.store->write_held(joint.message, all);
  }
  for (const auto& [home, part] : joint.parts) {
    if (home == joint.from) {
      release(home, part.places);
    } else {
      send(joint.from, home, [this, to = home, places = part.places] { release(to, places); });
    }
  }
  if (!all.empty() && !joint.letter) confirm_when_durable(joint.from, joint.id, joint.queues);
}

void Life::finish_letter(const Joint& joint, const Places& places) {
  const Letter& letter = *joint.letter;
  for (QueueName name : joint.queues) note_moved(letter, name, joint.id);
  if (letter.effect.appended && ledger_.knows(letter.source)) {
    Copy& from = ledger_.at_seq(letter.source, letter.effect.seq.value);
    from.moved_by_one_record = !held_.contains({letter.source, from.seq});
    note_settled(joint.from, letter.source, from);
  }
  loops_[joint.from].store->write_held(joint.message, places, letter.key, letter.effect);
}

void Life::note_moved(const Letter& letter, QueueName target, Id id) {
  if (!letter.effect.appended || !ledger_.knows(letter.source)) return;
  const Copy* there = ledger_.find(target, id);
  if (there == nullptr || !there->persistent) return;
  ledger_.at_seq(letter.source, letter.effect.seq.value).moved_to.emplace_back(target, id);
}

void Life::release(std::size_t index, const Places& places) {
  for (const MessageTarget& place : places) {
    const auto at = held_.find({place.place.queue, place.place.seq});
    std::vector<Note>& notes = loops_[index].notes;
    notes.insert(notes.end(), at->second.begin(), at->second.end());
    held_.erase(at);
  }
  loops_[index].store->release(places);
}

// Dead letters.

void Life::run_letters(std::size_t index) {
  Loop& loop = loops_[index];
  if (loop.running_letters) return;
  loop.running_letters = true;
  while (!loop.letters.empty()) {
    const Letter letter = std::move(loop.letters.front());
    loop.letters.pop_front();
    publish_letter(index, letter);
  }
  loop.running_letters = false;
}

// The message leaves its queue with the record that brings it into others.
void Life::publish_letter(std::size_t index, const Letter& letter) {
  const Message& dead = *letter.effect.message;
  Message::Parts parts;
  parts.exchange = "dead";
  parts.persistent = dead.persistent();
  parts.priority = dead.priority();
  const Id id = ledger_.new_id();
  const MessageRef message = Message::create(parts, make_body(id, dead.body_size()));
  const auto plan = std::find_if(plan_.queues.begin(), plan_.queues.end(),
                                 [&](const QueuePlan& q) { return q.name == letter.source; });
  std::vector<QueueName> targets;
  if (plan != plan_.queues.end()) {
    for (std::size_t to : plan->dead_letters_to) targets.push_back(plan_.queues[to].name);
  }
  std::erase_if(targets, [&](QueueName name) { return host(name) == nullptr; });
  const bool remote = std::any_of(targets.begin(), targets.end(),
                                  [&](QueueName name) { return host(name)->plan().loop != index; });
  Loop& loop = loops_[index];
  if (remote) {
    auto joint = std::make_shared<Joint>();
    joint->id = id;
    joint->message = message;
    joint->from = index;
    joint->queues = targets;
    joint->letter = letter;
    loop.store->settle_later(letter.key, letter.effect);
    return start_joint(joint);
  }
  OpenRecord record(*loop.store, message);
  for (QueueName name : targets) {
    host(name)->publish(message, id);
    note_moved(letter, name, id);
  }
  if (letter.effect.appended) {
    if (ledger_.knows(letter.source)) {
      Copy& from = ledger_.at_seq(letter.source, letter.effect.seq.value);
      from.moved_by_one_record = !held_.contains({letter.source, from.seq});
      note_settled(index, letter.source, from);
    }
    loop.store->settle_with_record(letter.key, letter.effect);
  }
  record.close();
}

}  // namespace leveret::sim
