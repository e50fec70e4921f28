#include "tests/sim/life.h"

#include <string>
#include <utility>

#include "exchange/route_builder.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/inspection/balance_check.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/core/queues/publish/publishing.h"
#include "server/core/queues/stream_host.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

using namespace queue;
using namespace queue::store;
using namespace server;

Life::Life(Disk& disk, SimClock& clock, Random& random, Ledger& ledger, Plan& plan,
           const std::function<void(const Damage&)>& in_cluster, const AsyncSync::Start& start_sync)
    : random_(random),
      ledger_(ledger),
      plan_(plan),
      loops_(static_cast<std::uint16_t>(plan.loops), clock) {
  Store::Options options;
  options.journal_file_bytes = plan_.journal_file_bytes;
  options.journal_bytes = plan_.journal_bytes;
  options.rewrite_bytes = plan_.rewrite_bytes;
  options.reserve_bytes = in_cluster ? 0 : plan_.journal_file_bytes;
  // Most plans compact at once, and share even small bodies.
  if (plan_.page_sizes.page_bytes % 5 != 0) options.compaction_slack_bytes = 0;
  if (plan_.page_sizes.page_bytes % 3 != 0) options.shared_body_bytes = 64;
  options.compaction_delay_ms = 0;
  // Half of the plans take a turn for each queue of a saved state.
  if (plan_.page_sizes.page_bytes % 2 != 0) options.state_step = 1;
  if (plan_.offloads && plan_.page_sizes.page_bytes % 4 != 0)
    options.recovery.interleaved_bytes = 0;
  options.random = [this] { return random_(); };
  options.on_failed = [this](const std::string& what) { commit_point_->fail(what); };
  options.recovery.on_flaw = in_cluster;
  options.on_damage = [this, in_cluster](const Damage& damage) {
    trace("  damage in %s at %lu, %lu bytes: %s", damage.file.c_str(), damage.offset, damage.bytes,
          damage.what.c_str());
    if (in_cluster) return in_cluster(damage);
    if (!ledger_.damaged()) throw Violation("damage reported in " + damage.file);
  };
  options.on_disk_trouble = [](const std::string& what) { trace("  trouble: %s", what.c_str()); };
  store_ = std::make_unique<Store>(disk, clock, worker_, options);
  streams_ = std::make_unique<stream::StreamStore>(
      disk, worker_, stream_reader_,
      stream::StreamStore::Options{UINT64_MAX, options.random, options.on_damage,
                                   options.on_disk_trouble, options.on_failed});
  known_file_ = journal().current_file();

  // Syncs come when the simulation says, or when a loop does one itself.
  CommitPoint::Calls calls{
      .written = [](bool) {},
      .sync_here =
          [this] {
            sync();
            return true;
          },
      .space_changed = [] {},
      .failed = [](const std::string& what) { trace("  failed: %s", what.c_str()); }};
  if (in_cluster) calls.sync_here = nullptr;
  calls.start_sync = start_sync;
  commit_point_ = std::make_unique<CommitPoint>(loops_, *store_, true, calls);
  for (std::size_t i = 0; i < loops(); ++i) add_parts(loop(i));
}

void Life::add_parts(Loop& loop) {
  add_stream_part(loop, *streams_);
  loop.add_part<LoopRoutes>(loop);
  loop.add_part<Paging>(loop).set_plan({.pages = plan_.page_sizes});
  auto& books = loop.add_part<Bookkeeper>(store_of(loop), ledger_);
  loop.add_part<HomeQueues>(loop, nullptr, plan_.keeps_books ? &books : nullptr);
  loop.add_part<std::vector<Delivery>>();
  loop.at(Step::kRead, [this] {
    if (work_) work_();
  });
  loop.at(Step::kAnswer, [this, &loop] { write_to_clients(loop.index()); });
  loop.on_mail<PublishedMail>([this](const PublishedMail& mail) { on_published(mail); });
  loop.on_mail<CancelMail>([](const CancelMail&) {});
  loop.on_mail<DeliverMail>([this, &loop](const DeliverMail& mail) {
    const Id id = lineage_of(*mail.message).id;
    output(loop.index()).push_back({mail.to.connection.value, id, mail.seq.value, mail.no_ack});
    loop.send(mail.queue.loop,
              CreditMail{mail.queue, mail.queue_consumer, mail.message->footprint()});
  });
}

Clients* Life::clients(QueueName name) {
  const auto at = clients_.find(name);
  return at == clients_.end() ? nullptr : &at->second;
}

void Life::add_queue(const QueuePlan& plan) {
  const QueueId id{queues_made_++, 1, static_cast<std::uint16_t>(plan.loop)};
  HomeQueues& home = queues_of(loop(plan.loop));
  home.add(
      {id, std::to_string(plan.name), "/", plan.durable, false, {}, plan.durable ? plan.name : 0},
      plan.settings);
  clients_.try_emplace(plan.name, *this, plan.name, *home.find(id));
  check_balance(loop(plan.loop), {id}, [](const std::vector<Imbalance>& found) {
    if (!found.empty() && !found.front().is_corruption) throw Violation(found.front().text());
  });
}

void Life::remove_queue(QueueName name) {
  QueueHost& host = clients(name)->host();
  const QueueId id = host.id();
  host.prepare_delete(false, false);
  queues_of(loop(id.loop)).remove(id);
  clients_.erase(name);
}

void Life::publish_routes() {
  exchange::RouteBuilder routes;
  for (const auto& [name, of_queue] : clients_) {
    routes.put_queue(std::to_string(name), of_queue.host().id());
  }
  for (const QueuePlan& queue : plan_.queues) {
    const auto& dead = queue.settings.dead_letter_exchange;
    if (!dead) continue;
    routes.put_exchange({*dead, exchange::ExchangeType::kFanout});
    for (const std::size_t to : queue.dead_letters_to) {
      routes.bind({*dead, std::to_string(plan_.queues[to].name)});
    }
  }
  for (std::size_t i = 0; i < loops(); ++i) {
    loop(i).post([now = routes.snapshot()](Loop& loop) { routes_of(loop).install("/", now); });
  }
}

bool Life::turn(std::size_t index, const std::function<void()>& work) {
  work_ = work;
  in_turn_ = true;
  const bool busy = loop(index).run_turn();
  in_turn_ = false;
  look_for_failure();
  if (journal().current_file() != known_file_) {
    known_file_ = journal().current_file();
    trace("  journal goes on in file %u", known_file_);
    store_->save_state(false);
    if (chance(random_, 70)) journal().prepare();
  }
  return busy || loop(index).traffic().mail || store_of(loop(index)).waits();
}

void Life::write_to_clients(std::size_t index) {
  if (!journal_of(loop(index)).write()) return;
  books(index).written(journal().written());
  for (const Delivery& delivery : std::exchange(output(index), {})) {
    if (Copy* copy = ledger_.find(delivery.queue, delivery.id)) copy->seen = true;
    Clients* to = clients(delivery.queue);
    if (to != nullptr && !delivery.no_ack) to->now_held(delivery.seq);
  }
}

void Life::sync() {
  journal().sync();
  trace("  sync: durable up to %lu", journal().durable());
  look_for_failure();
}

void Life::look_for_failure() {
  if (const auto failure = journal().failure()) commit_point_->fail(*failure);
}

void Life::settle_down() {
  // Mail that a quiet round has sent shows in the next.
  for (int round = 0, quiet = 0; quiet < 2; ++round) {
    if (round == 1000) throw Violation("the broker never comes to rest");
    bool busy = false;
    for (std::size_t i = 0; i < loops(); ++i) busy |= turn(i, nullptr);
    quiet = busy || !worker_.idle() || !stream_reader_.idle() ? 0 : quiet + 1;
    while (!worker_.idle()) worker_.run_one();
    stream_reader_.run_one();
    sync();
  }
  for (auto& [name, of_queue] : clients_) {
    const std::string problem = of_queue.host().core().check_balance();
    if (!problem.empty()) throw Violation("queue " + std::to_string(name) + ": " + problem);
  }
}

Id Life::publish(std::size_t index, const Message::Parts& parts, std::size_t body_size,
                 const std::vector<QueueName>& queues) {
  const Id id = ledger_.new_id();
  trace("  loop %zu publishes message %lu, %zu bytes%s", index, id, body_size,
        parts.persistent ? "" : ", transient");
  const MessageRef message = Message::create(parts, make_body(id, body_size));
  std::vector<QueueId> ids;
  ids.reserve(queues.size());
  for (const QueueName name : queues) ids.push_back(clients(name)->host().id());
  ChannelAddress from;
  from.loop = static_cast<std::uint16_t>(index);
  const Published published = publish_to_queues(loop(index), from, id, message, ids);
  outcomes_[id] = published.outcomes + 1;
  on_published({from, id, !published.refused, 0});
  return id;
}

void Life::on_published(const PublishedMail& mail) {
  const auto left = outcomes_.find(mail.publish_seq);
  if (left == outcomes_.end() || (mail.accepted && --left->second > 0)) return;
  outcomes_.erase(left);
  if (!mail.accepted) return;
  trace("  message %lu confirmed", mail.publish_seq);
  on_confirmed(mail.publish_seq);
}

}  // namespace leveret::sim
