#include "tests/sim/workload.h"

#include <algorithm>

#include "queue/store/disk/format_file.h"
#include "server/core/queues/home_queues.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

using namespace queue;
using namespace queue::store;
using Settlement = server::SettleKind;

void Workload::open_queues() {
  for (const QueuePlan& queue : plan_.queues) life_.add_queue(queue);
  life_.publish_routes();
  life_.store().drop_unclaimed();
  for (const QueuePlan& queue : plan_.queues) life_.clients(queue.name)->check_counts();
}

Clients* Workload::any_clients(std::size_t loop) {
  std::vector<Clients*> here;
  for (const QueuePlan& queue : plan_.queues) {
    if (queue.loop == loop) here.push_back(life_.clients(queue.name));
  }
  return here.empty() ? nullptr : here[below(here.size())];
}

void Workload::leave_stragglers() {
  const QueuePlan& queue = plan_.queues[below(2)];
  Clients& clients = *life_.clients(queue.name);
  life_.turn(queue.loop, [&] {
    if (clients.host().counts().ready > 0) {
      for (int i = 0; i < 6; ++i) clients.get(/*no_ack=*/chance(85));
    } else if (chance(30)) {
      const Message::Parts parts{"x", "key", std::string_view("\0\0", 2), 0, chance(90)};
      for (int i = 0; i < 10; ++i)
        life_.publish(queue.loop, parts, kBodyMin + below(plan_.body_max),
                      {plan_.queues[0].name, plan_.queues[1].name});
    }
    if (clients.host().counts().paged == 0 && clients.host().counts().ready > 8)
      clients.host().page_out(20000, {plan_.page_sizes.page_bytes, 0});
  });
  if (chance(30)) life_.store().save_state(true);
  if (chance(50)) life_.sync();
  for (std::size_t loop = 0; loop < life_.loops(); ++loop) {
    life_.worker().run_one();
    life_.turn(loop, nullptr);
  }
}

void Workload::step() {
  if (plan_.has_stragglers && chance(50)) return leave_stragglers();
  const std::size_t loop = below(life_.loops());
  switch (below(10)) {
    case 0:
    case 1:
      life_.worker().run_one();
      return;
    case 2:
      if (chance(60)) life_.sync();
      if (chance(10)) life_.journal().note_synced();
      return;
    case 3:
      if (chance(20)) life_.store().save_state(true);
      if (chance(20)) life_.journal().prepare();
      if (chance(40)) clock_.advance(static_cast<std::int64_t>(below(chance(20) ? 5000 : 100)));
      return;
    default:
      trace("turn of loop %zu", loop);
      life_.turn(loop, [&] {
        for (std::uint64_t n = below(4); n > 0; --n) work(loop);
      });
      for (const QueuePlan& queue : plan_.queues) {
        if (queue.loop == loop) life_.clients(queue.name)->check_counts();
      }
  }
}

void Workload::work(std::size_t loop) {
  Clients* clients = any_clients(loop);
  if (clients == nullptr) return publish(loop);
  if (plan_.offloads && chance(30)) clients->host().offload(1 + below(20000), plan_.page_sizes);
  if (plan_.offloads && chance(15)) clients->host().list_returned(1 + below(20000));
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
      const std::size_t where = chance(60) ? loop : below(life_.loops());
      const bool no_ack = chance(20);
      const char* rule = plan_.selects && chance(50) ? "exchange IN ('a', 'b', 'c')" : "";
      return clients->consume(where, no_ack, static_cast<std::uint16_t>(below(6)), rule);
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

void Workload::publish(std::size_t loop) {
  std::vector<QueueName> queues;
  const std::uint64_t wanted = chance(70) ? 1 : 1 + below(3);
  for (std::uint64_t i = 0; i < wanted; ++i) {
    const QueueName name = plan_.queues[below(plan_.queues.size())].name;
    if (std::find(queues.begin(), queues.end(), name) == queues.end()) queues.push_back(name);
  }
  Message::Parts parts;
  parts.exchange = plan_.selects ? std::string_view("abcdefgh").substr(below(8), 1) : "x";
  parts.routing_key = "key";
  parts.properties = std::string_view("\0\0", 2);
  parts.persistent = chance(88);
  parts.priority = static_cast<std::uint8_t>(below(6));
  if (chance(8)) parts.expiration_ms = static_cast<std::int64_t>(below(chance(20) ? 1 : 3000));
  life_.publish(loop, parts, kBodyMin + below(plan_.body_max), queues);
}

void Workload::settle_some(Clients& clients) {
  if (clients.held().empty()) return;
  // Their consumer is gone.
  if (chance(4)) return clients.settle(Settlement::kChannelClosed, clients.held());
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
      return clients.settle(Settlement::kChannelClosed, seqs);
    default:
      return clients.settle(Settlement::kAck, seqs);
  }
}

// A client of this loop acknowledges messages of a queue of another.
void Workload::ack_elsewhere(std::size_t loop) {
  for (const QueuePlan& queue : plan_.queues) {
    Clients& clients = *life_.clients(queue.name);
    if (queue.loop == loop || clients.held().empty() || !chance(50)) continue;
    return clients.ack_elsewhere(loop, clients.held()[below(clients.held().size())]);
  }
}

void Workload::undeliver(std::size_t loop) {
  std::vector<Life::Delivery>& output = life_.output(loop);
  if (output.empty() || output.back().no_ack) return;
  const Life::Delivery last = output.back();
  Clients* clients = life_.clients(last.queue);
  if (clients == nullptr || clients->host().id().loop != loop) return;
  output.pop_back();
  clients->settle(Settlement::kNeverSent, {last.seq});
}

void Workload::replace_queue(std::size_t loop) {
  for (QueuePlan& queue : plan_.queues) {
    if (queue.loop != loop || !chance(50)) continue;
    trace("  queue %lu is deleted", queue.name);
    life_.remove_queue(queue.name);
    ledger_.forget_queue(queue.name);
    queue.name = plan_.new_name(queue.durable);
    ledger_.add_queue(queue.name, queue.settings.delivery_limit.has_value());
    life_.add_queue(queue);
    life_.publish_routes();
    return;
  }
}

void Workload::change_settings(Clients& clients) {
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

void Workload::drain() {
  trace("drain");
  life_.settle_down();
  for (int round = 0; round < 10000; ++round) {
    if (plan_.selects || round >= 100) clock_.advance(300);
    // The broker's regular check of the disk wakes the dead letters that wait for space.
    if (round >= 100) life_.store().budget().note_free(UINT64_MAX / 4, 0);
    for (const QueuePlan& queue : plan_.queues) {
      Clients& clients = *life_.clients(queue.name);
      life_.turn(queue.loop, [&] {
        // A kept letter whose queues never take it would stay for ever.
        config::QueueSettings settings = queue.settings;
        settings.dead_letter_strategy = config::DeadLetterStrategy::kAtMostOnce;
        if (round >= 2) clients.host().apply_settings(settings);
        if (chance(20)) clients.host().page_out(1 + below(20000), plan_.page_sizes);
        for (std::uint64_t n = 1 + below(20); n > 0; --n) clients.get(false);
      });
      life_.turn(queue.loop, [&] { clients.settle(Settlement::kAck, clients.held()); });
      clients.check_counts();
    }
    life_.settle_down();
    const auto is_empty = [this](const QueuePlan& queue) {
      const QueueCounts counts = life_.clients(queue.name)->host().counts();
      // A dead letter whose queue was deleted on its way waits for a timer, and is in no queue.
      return counts.ready + counts.unacked + counts.dead == 0 &&
             !server::queues_of(life_.loop(queue.loop)).dead_letters().any_moving();
    };
    if (std::all_of(plan_.queues.begin(), plan_.queues.end(), is_empty)) return;
  }
  throw Violation("a queue cannot be drained");
}

void Workload::check_disk_is_released(Disk& disk) {
  for (const QueuePlan& queue : plan_.queues) {
    if (!ledger_.damaged() && ledger_.ready(queue.name) > 0) {
      throw Violation("queue " + std::to_string(queue.name) + " is empty, but should have " +
                      std::to_string(ledger_.ready(queue.name)));
    }
  }
  for (int i = 0; i < 2; ++i) {
    life_.store().save_state(true);
    life_.settle_down();
  }
  std::uint64_t journal_bytes = 0;
  for (const Journal::FileInfo& file : life_.journal().closed_files()) journal_bytes += file.bytes;
  if (journal_bytes > plan_.journal_bytes) throw Violation("the journal keeps too many files");
  std::uint64_t states = 0;
  const auto names = disk.list();
  for (const std::string& text : *names) {
    if (text == Reserve::kFileName || text == kFormatFileName || text.starts_with("replica.") ||
        text.starts_with("extra.") || text == "clock-lead")
      continue;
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
