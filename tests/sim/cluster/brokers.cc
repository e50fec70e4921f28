#include "tests/sim/cluster/brokers.h"

#include <algorithm>
#include <utility>

#include "tests/sim/inspect.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

Brokers::Brokers(Random& random) : random_(random), books_{{}, draw_plan(random)} {
  for (const QueuePlan& queue : books_.plan.queues)
    books_.ledger.add_queue(queue.name, queue.settings.delivery_limit.has_value());
}

void Brokers::add(Machine& machine, std::uint64_t term,
                  std::shared_ptr<cluster::ClusterDisk> disk) {
  all_.push_back({&machine, term, std::move(disk)});
}

void Brokers::end(const Machine& machine) {
  if (leader() == &machine) close_books();
  for (Broker& broker : all_) broker.ended |= broker.machine == &machine;
}

void Brokers::after_waiting() const {
  if (waiting_.back()->ended) throw queue::store::PowerCut();
}

void Brokers::close_books() {
  if (current_ == nullptr) return;
  Life& life = *current_->life;
  for (std::size_t i = 0; i < life.loops(); ++i) life.books(i).note_moves();
  books_ = current_->books;
  crash_ = {.power_cut = true, .durable = life.journal().durable()};
  std::exchange(current_, nullptr)->is_void = true;
}

void Brokers::work(bool drains) {
  // A thread belongs to one loop at a time.
  if (std::any_of(waiting_.begin(), waiting_.end(),
                  [](const Broker* it) { return it->life && it->life->is_in_turn(); }))
    return;
  if (waiting_.empty()) all_.remove_if([](const Broker& it) { return it.ended; });
  for (Broker& broker : all_) {
    if (broker.ended || broker.machine->is_frozen() ||
        std::count(waiting_.begin(), waiting_.end(), &broker) > 0)
      continue;
    waiting_.push_back(&broker);
    try {
      step(broker, drains);
    } catch (const queue::store::PowerCut&) {
      trace("the broker of term %lu ends while it waits", broker.term);
    } catch (const Violation&) {
      // The clients of a replaced leader see an outdated state, so their violations do not count.
      if (!broker.is_void || waiting_.back() != &broker) throw;
      broker.ended = true;
    }
    waiting_.pop_back();
    if (broker.life && broker.successor_has) check_fence(broker);
  }
}

void Brokers::step(Broker& broker, bool drains) {
  if (!std::exchange(broker.booted, true)) return boot(broker);
  if (!broker.life || broker.drained) return;
  Workload workload(*broker.life, random_, clock_, broker.books.plan);
  if (!drains) return workload.step();
  // Dead letters wait for disk space, and the leader may not have heard yet that it is back.
  if (replication::must(broker.disk->space()).free < (1U << 30)) return;
  workload.drain();
  workload.check_disk_is_released(*broker.disk);
  broker.drained = true;
}

void Brokers::boot(Broker& broker) {
  if (broker.term == newest_term_) throw Violation("two leaders in one term");
  if (broker.term < newest_term_) return;
  newest_term_ = broker.term;
  trace("the broker of term %lu starts on %s", broker.term, broker.machine->name().c_str());
  close_books();
  const Inspected found = inspect(*broker.disk);
  if (found.damage_reported && !expects_damage)
    throw Violation("a new leader finds " + found.damaged_file + " torn or damaged");
  if (!found.damage_reported) {
    books_.ledger.check_recovered(found.queues, crash_);
    for (Broker& former : all_) {
      if (former.is_void && !former.successor_has) former.successor_has = found.journal_ends;
    }
  }
  // The clock advances, so that the dead letters of two brokers have different timestamps.
  clock_.set_forward(1000);
  broker.books = books_;
  const auto on_damage = [this, &broker](const queue::store::Damage& damage) {
    broker.disk->report_damage(damage.file);
    if (current_ == &broker) close_books();
    // A former leader may miss files that its successor has removed.
    if (!expects_damage && broker.disk->damaged())
      throw std::logic_error("damage in " + damage.file);
    broker.is_void = true;
  };
  auto life = std::make_unique<Life>(
      *broker.disk, clock_, random_, broker.books.ledger, broker.books.plan, on_damage,
      std::bind_front(&cluster::ClusterDisk::start_sync, broker.disk));
  // A start reads no pages, but the ledger needs the contents of all of them now.
  if (found.damage_reported) return on_damage({found.damaged_file, 0, 0, ""});
  if (broker.term < newest_term_) return;
  broker.life = std::move(life);
  broker.life->on_confirmed = [this, &broker](Id id) {
    ++confirmed_;
    broker.books.ledger.confirmed(id);
  };
  broker.books.ledger.take_recovered(found.queues);
  current_ = &broker;
  ++takeovers_;
  Workload(*broker.life, random_, clock_, broker.books.plan).open_queues();
  broker.machine->post_to_node([](cluster::Node& node) { node.set_serving(true); });
}

void Brokers::check_fence(const Broker& broker) {
  const queue::store::JournalPlace confirmed = broker.life->journal().synced();
  const JournalEnds& has = *broker.successor_has;
  const auto file = has.lower_bound(confirmed.file);
  // Older files may have been retired.
  const bool is_there =
      file != has.end() && (file->first > confirmed.file || file->second >= confirmed.offset);
  if (confirmed.offset > 0 && !is_there)
    throw Violation("the leader of term " + std::to_string(broker.term) +
                    " confirms what its successor does not have");
}

}  // namespace leveret::sim
