#include "tests/sim/simulation.h"

#include <algorithm>
#include <cerrno>

#include "tests/sim/inspect.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

using namespace queue;
using namespace queue::store;
using Settlement = server::SettleMail::Kind;

Simulation::Simulation(std::uint64_t seed)
    : random_(seed), disk_(seed), plan_(draw_plan(random_)), rots_(chance(10)) {}

void Simulation::run() {
  for (const QueuePlan& queue : plan_.queues) {
    ledger_.add_queue(queue.name, queue.settings.delivery_limit.has_value());
  }
  const std::uint64_t lives = 1 + below(4);
  for (std::uint64_t i = 0; i < lives; ++i) {
    boot();
    live();
  }
  boot();
  drain();
}

Clients* Simulation::any_clients(std::size_t loop) {
  std::vector<Clients*> here;
  for (const QueuePlan& queue : plan_.queues) {
    if (queue.loop == loop) here.push_back(life_->clients(queue.name));
  }
  return here.empty() ? nullptr : here[below(here.size())];
}

// Crashes.

void Simulation::boot() {
  while (true) {
    FoundQueues found;
    if (booted_before_) {
      rot();
      Inspected inspected = inspect(disk_);
      crash_.damage_reported |= inspected.damage_reported;
      if (inspected.damage_found && !ledger_.damaged()) {
        throw Violation("a crash alone is taken for damage");
      }
      ledger_.check_recovered(inspected.queues, crash_);
      found = std::move(inspected.queues);
    }
    // Dead letters of two lives differ by their times.
    clock_.set_forward(1000);
    clock_.boot(static_cast<MonotonicMs>(below(1'000'000)));
    if (chance(25)) disk_.crash_after(1 + below(10));
    try {
      trace("boot");
      life_ = std::make_unique<Life>(disk_, clock_, random_, ledger_, plan_);
    } catch (const PowerCut&) {
      trace("crash in recovery");
      end_life(chance(50));
      continue;
    }
    disk_.crash_after(0);
    ledger_.take_recovered(found);
    break;
  }
  booted_before_ = true;
  crash_ = {};
  for (const QueuePlan& queue : plan_.queues) life_->add_queue(queue);
  life_->publish_routes();
  life_->store().drop_unclaimed();
  for (const QueuePlan& queue : plan_.queues) life_->clients(queue.name)->check_counts();
}

void Simulation::end_life(bool power_cut) {
  if (life_) crash_.durable = life_->journal().durable();
  for (std::size_t i = 0; life_ && i < life_->loops(); ++i) life_->books(i).note_moves();
  life_.reset();
  disk_.clear_faults();
  disk_.set_capacity(std::uint64_t{1} << 40);
  // What a failed sync has lost may still be seen for a while.
  const bool dropped = std::exchange(sync_failed_, false);
  crash_.power_cut |= power_cut || dropped;
  power_was_cut_ |= crash_.power_cut;
  if (power_cut) {
    const auto unsynced = static_cast<FakeDisk::Unsynced>(below(4));
    trace("power cut, %d; durable up to %lu", static_cast<int>(unsynced), crash_.durable);
    disk_.crash(random_, {unsynced, chance(70)});
  } else {
    trace("killed%s; durable up to %lu", dropped ? ", caches dropped" : "", crash_.durable);
    disk_.kill();
    if (dropped) disk_.drop_caches();
  }
}

void Simulation::rot() {
  if (!rots_ || !chance(50)) return;
  const auto place = disk_.flip_bit(random_);
  if (!place) return;
  trace("a bit flips in %s at %lu", place->name.c_str(), place->offset);
  ledger_.set_damaged();
  ++crash_.flips;
  // Both copies of a saved state, damaged in the same record, would be too much.
  rots_ = false;
}

void Simulation::inject_fault() {
  using Operation = FakeDisk::Operation;
  constexpr std::array kOperations = {
      Operation::kWrite,         Operation::kSync,   Operation::kAllocate, Operation::kTruncate,
      Operation::kSyncDirectory, Operation::kRename, Operation::kRemove};
  FakeDisk::Fault fault;
  fault.operation = kOperations[below(kOperations.size())];
  fault.nth = 1 + below(40);
  fault.code = chance(70) ? EIO : ENOSPC;
  fault.lasting = chance(30);
  fault.short_bytes = chance(50) ? below(2000) : 0;
  trace("fault: operation %d number %lu fails with %d%s", static_cast<int>(fault.operation),
        fault.nth, fault.code, fault.lasting ? " and for ever" : "");
  if (fault.operation == Operation::kSync) sync_failed_ = true;
  disk_.fail(fault);
}

void Simulation::fill_disk() {
  disk_.set_copies_on_write(chance(50));
  disk_.set_capacity(disk_.bytes_used() + below(2 * plan_.journal_file_bytes));
  trace("the disk is almost full");
}

void Simulation::live() {
  if (chance(60)) disk_.crash_after(1 + below(chance(50) ? 60 : 400));
  if (chance(12)) inject_fault();
  const std::uint64_t fill_at = chance(15) ? below(100) : UINT64_MAX;
  const std::uint64_t steps = 20 + below(200);
  try {
    for (std::uint64_t i = 0; i < steps; ++i) {
      if (i == fill_at) fill_disk();
      if (i == fill_at + 40) disk_.set_capacity(std::uint64_t{1} << 40);
      step();
      // The broker ends soon after a failure.
      if (life_->failed() && chance(20)) break;
    }
    if (chance(20)) life_->sync();
    if (chance(10)) life_->journal().note_synced();
  } catch (const PowerCut&) {
    trace("crash in an operation of the disk");
  }
  end_life(chance(50));
}

// What happens in a life.

void Simulation::step() {
  const std::size_t loop = below(life_->loops());
  switch (below(10)) {
    case 0:
    case 1:
      life_->worker().run_one();
      return;
    case 2:
      if (chance(60)) life_->sync();
      if (chance(10)) life_->journal().note_synced();
      return;
    case 3:
      if (chance(20)) life_->store().save_state(true);
      if (chance(20)) life_->journal().prepare();
      if (chance(40)) clock_.advance(static_cast<std::int64_t>(below(chance(20) ? 5000 : 100)));
      return;
    default:
      trace("turn of loop %zu", loop);
      life_->turn(loop, [&] {
        for (std::uint64_t n = below(4); n > 0; --n) work(loop);
      });
      for (const QueuePlan& queue : plan_.queues) {
        if (queue.loop == loop) life_->clients(queue.name)->check_counts();
      }
  }
}

void Simulation::work(std::size_t loop) {
  Clients* clients = any_clients(loop);
  if (clients == nullptr) return publish(loop);
  switch (below(42)) {
    default:
      return publish(loop);
    case 40:
    case 41:
      return ack_elsewhere(loop);
    case 0:
    case 1:
    case 2:
    case 3:
      return clients->get(chance(30));
    case 4:
    case 5:
    case 6:
    case 7:
    case 8:
    case 9:
    case 10:
      return settle_some(*clients);
    case 11:
    case 12: {
      const std::size_t where = chance(60) ? loop : below(life_->loops());
      const bool no_ack = chance(20);
      return clients->consume(where, no_ack, static_cast<std::uint16_t>(below(6)));
    }
    case 13:
      if (clients->consumers() > 0) clients->cancel(below(clients->consumers()));
      return;
    case 14:
      if (chance(30)) clients->purge();
      return;
    case 15:
      if (chance(20)) replace_queue(loop);
      return;
    case 16:
    case 17:
    case 18:
    case 19:
      clients->host().page_out(1 + below(20000), plan_.page_sizes);
      return;
    case 21:
      return undeliver(loop);
    case 22:
      if (chance(20)) change_settings(*clients);
      return;
  }
}

void Simulation::publish(std::size_t loop) {
  std::vector<QueueName> queues;
  const std::uint64_t wanted = chance(70) ? 1 : 1 + below(3);
  for (std::uint64_t i = 0; i < wanted; ++i) {
    const QueueName name = plan_.queues[below(plan_.queues.size())].name;
    if (std::find(queues.begin(), queues.end(), name) == queues.end()) queues.push_back(name);
  }
  Message::Parts parts;
  parts.exchange = "x";
  parts.routing_key = "key";
  parts.properties = std::string_view("\0\0", 2);
  parts.persistent = chance(88);
  parts.priority = static_cast<std::uint8_t>(below(6));
  if (chance(8)) parts.expiration_ms = static_cast<std::int64_t>(below(chance(20) ? 1 : 3000));
  life_->publish(loop, parts, kBodyMin + below(plan_.body_max), queues);
}

void Simulation::settle_some(Clients& clients) {
  if (clients.held().empty()) return;
  // Their consumer is gone.
  if (chance(4)) return clients.settle(Settlement::kRequeue, clients.held());
  std::vector<std::uint64_t> seqs;
  const std::uint64_t wanted = 1 + below(4);
  for (std::uint64_t seq : clients.held()) {
    if (chance(60)) seqs.push_back(seq);
    if (seqs.size() == wanted) break;
  }
  switch (below(8)) {
    case 0:
      return clients.settle(Settlement::kReject, seqs);
    case 1:
    case 2:
      return clients.settle(Settlement::kRequeue, seqs);
    default:
      return clients.settle(Settlement::kAck, seqs);
  }
}

// A client of this loop acknowledges messages of a queue of another.
void Simulation::ack_elsewhere(std::size_t loop) {
  for (const QueuePlan& queue : plan_.queues) {
    Clients& clients = *life_->clients(queue.name);
    if (queue.loop == loop || clients.held().empty() || !chance(50)) continue;
    return clients.ack_elsewhere(loop, clients.held()[below(clients.held().size())]);
  }
}

void Simulation::undeliver(std::size_t loop) {
  std::vector<Life::Delivery>& output = life_->output(loop);
  if (output.empty() || output.back().no_ack) return;
  const Life::Delivery last = output.back();
  Clients* clients = life_->clients(last.queue);
  if (clients == nullptr || clients->host().id().loop != loop) return;
  output.pop_back();
  clients->settle(Settlement::kUndeliver, {last.seq});
}

void Simulation::replace_queue(std::size_t loop) {
  for (QueuePlan& queue : plan_.queues) {
    if (queue.loop != loop || !chance(50)) continue;
    trace("  queue %lu is deleted", queue.name);
    life_->remove_queue(queue.name);
    ledger_.forget_queue(queue.name);
    queue.name = plan_.new_name(queue.durable);
    ledger_.add_queue(queue.name, queue.settings.delivery_limit.has_value());
    life_->add_queue(queue);
    life_->publish_routes();
    return;
  }
}

void Simulation::change_settings(Clients& clients) {
  config::QueueSettings settings = clients.host().settings();
  if (chance(50)) {
    settings.message_ttl_ms = chance(50) ? std::optional<std::int64_t>(below(3000)) : std::nullopt;
  } else {
    settings.max_length = chance(50) ? std::optional<std::int64_t>(below(40)) : std::nullopt;
  }
  for (QueuePlan& queue : plan_.queues) {
    if (queue.name == clients.name()) queue.settings = settings;
  }
  clients.host().apply_settings(settings);
}

// The end.

void Simulation::drain() {
  trace("drain");
  life_->settle_down();
  for (int round = 0; round < 10000; ++round) {
    for (const QueuePlan& queue : plan_.queues) {
      Clients& clients = *life_->clients(queue.name);
      life_->turn(queue.loop, [&] {
        // A kept letter whose queues never take it would stay for ever.
        config::QueueSettings settings = queue.settings;
        settings.dead_letter_strategy = config::DeadLetterStrategy::kAtMostOnce;
        if (round >= 2) clients.host().apply_settings(settings);
        if (chance(20)) clients.host().page_out(1 + below(20000), plan_.page_sizes);
        for (std::uint64_t n = 1 + below(20); n > 0; --n) clients.get(false);
      });
      life_->turn(queue.loop, [&] { clients.settle(Settlement::kAck, clients.held()); });
      clients.check_counts();
    }
    life_->settle_down();
    const auto is_empty = [this](const QueuePlan& queue) {
      const QueueCounts counts = life_->clients(queue.name)->host().counts();
      return counts.ready + counts.unacked + counts.dead == 0;
    };
    if (std::all_of(plan_.queues.begin(), plan_.queues.end(), is_empty))
      return check_disk_is_released();
  }
  throw Violation("a queue cannot be drained");
}

void Simulation::check_disk_is_released() {
  for (const QueuePlan& queue : plan_.queues) {
    if (!ledger_.damaged() && ledger_.ready(queue.name) > 0) {
      throw Violation("queue " + std::to_string(queue.name) + " is empty, but should have " +
                      std::to_string(ledger_.ready(queue.name)));
    }
  }
  for (int i = 0; i < 2; ++i) {
    life_->store().save_state(true);
    life_->settle_down();
  }
  std::uint64_t journal_bytes = 0;
  for (const Journal::FileInfo& file : life_->journal().closed_files()) journal_bytes += file.bytes;
  if (journal_bytes > plan_.journal_bytes) throw Violation("the journal keeps too many files");
  std::uint64_t states = 0;
  const auto names = disk_.list();
  for (const std::string& text : *names) {
    if (text == Reserve::kFileName) continue;
    const auto name = FileName::parse(text);
    if (!name) {
      // What nobody could vouch for after a crash in the middle of the first saved state is set
      // aside, not removed.
      const bool set_aside = text.ends_with(".damaged");
      if (!ledger_.damaged() && !set_aside) throw Violation(text + " is left behind");
      continue;
    }
    if (name->kind == FileKind::kSegment) throw Violation(text + " is not needed");
    if (name->kind == FileKind::kState) ++states;
  }
  if (states != 2) throw Violation(std::to_string(states) + " files of saved states");
}

}  // namespace leveret::sim
