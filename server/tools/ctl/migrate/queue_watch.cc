#include "server/tools/ctl/migrate/queue_watch.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <optional>

#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/migrate/delivery_limits.h"

namespace leveret::ctl::migration {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

// When to repeat a request that was sent at `start`. Large brokers are asked less often.
QueueWatch::Time repeat_at(QueueWatch::Time start, milliseconds least) {
  const QueueWatch::Time now = steady_clock::now();
  return now + std::max<steady_clock::duration>(least, 10 * (now - start));
}

}  // namespace

Job* QueueWatch::find_job(const QueueName& id) {
  const auto found = jobs_.find(id);
  return found == jobs_.end() ? nullptr : &found->second;
}

void QueueWatch::note(const std::string& text) {
  if (noted_.insert(text).second) notes_.push_back(text);
}

void QueueWatch::visit_in_turn(QueueName* last, const std::function<bool(Job&)>& visit) {
  auto at = jobs_.upper_bound(*last);
  for (std::size_t left = jobs_.size(); left > 0; --left, ++at) {
    if (at == jobs_.end()) at = jobs_.begin();
    if (!visit(at->second)) return;
    *last = at->first;
  }
}

void QueueWatch::watch_clients() {
  clients_.read_limits();
  clients_.update({});
}

void QueueWatch::load() {
  ledger_.load();
  list_queues();
}

void QueueWatch::prepare() {
  read_copies();
  for (auto& [id, job] : jobs_) {
    if (job.facts.is_stream()) resume_stream(job);
    // Nothing has kept the copy alive since the last run.
    if (!job.copy && job.facts.sets("expires")) definitions_.forget(id);
  }
  moved_before_ = ledger_.moved();
  // The check has reported these.
  for (std::string& problem : definitions_.import_changes())
    known_problems_.insert(std::move(problem));
  read_copies();
  if (settings_.move &&
      std::none_of(jobs_.begin(), jobs_.end(), [](const auto& it) { return it.second.is_named; }))
    note("No queue matches the pattern of --move.");
  start_quiet_period();
  count_clients();
  // So that the progress begins with the full number of messages.
  for (auto& [id, job] : jobs_) measure(job);
}

void QueueWatch::start_quiet_period() {
  watching_since_ = last_activity_ = steady_clock::now();
  count_clients_at_ = {};
  clients_.start_over();
}

// A stream that was deleted in Leveret is copied from its start. The offset 0 is saved too: it
// tells a later run that the messages in Leveret's stream are no earlier copy.
void QueueWatch::resume_stream(Job& job) {
  const QueueName& id = job.facts.id();
  const bool is_new = ledger_.find(id) == nullptr;
  const bool is_empty = !job.copy || job.copy->row().get("next_offset").integer() == 0;
  if (is_new || (is_empty && ledger_.at(id).next_offset > 0)) {
    moved_before_ -= std::exchange(ledger_.at(id), {}).moved;
    ledger_.save(id);
  }
  job.next_offset = ledger_.at(id).next_offset;
}

void QueueWatch::import_changes() {
  for (std::string& problem : definitions_.import_changes()) {
    if (!known_problems_.contains(problem)) late_problems_.insert(std::move(problem));
  }
}

bool QueueWatch::list_queues() {
  const Time start = steady_clock::now();
  clients_.read_limits();
  std::vector<QueueFacts> queues = old_.queues();
  std::map<QueueName, Job> jobs;
  bool found_new = false;
  temporary_.clear();
  for (QueueFacts& queue : queues) {
    if (queue.is_temporary()) {
      temporary_.push_back(std::move(queue));
      continue;
    }
    Job& job = jobs[queue.id()];
    if (Job* known = find_job(queue.id())) {
      job = std::move(*known);
    } else {
      found_new = true;
      job.is_named = settings_.move && settings_.move->matches(queue.id().name);
    }
    // The statistics also count the deliveries to shovels.
    const Balance* balance = ledger_.find(queue.id());
    job.had_consumer |= balance != nullptr
                            ? balance->had_consumer
                            : queue.sum("message_stats", {"deliver", "deliver_no_ack"}) > 0;
    if (job.update(std::move(queue), steady_clock::now())) note_reader(job);
  }
  for (const auto& [id, job] : jobs_) {
    if (jobs.contains(id) || job.ready == 0 || job.consumers > 0) continue;
    note(fmt::format(
        "The {} has disappeared from RabbitMQ. When it was last seen, it had {} to move.",
        job.facts.shown(), count_of(job.ready, "message")));
  }
  jobs_ = std::move(jobs);
  if (found_new) read_copies_at_ = read_routes_at_ = {};
  list_at_ = repeat_at(start, seconds(2));
  return found_new;
}

void QueueWatch::count_clients() {
  const Time start = steady_clock::now();
  ClientWatch::Shovels own;
  for (const auto& [id, shovel] : shovels_.running) {
    ++own.by_vhost[id.vhost];
    if (shovels_.stopping.contains(id) || (shovel.state != "running" && shovel.state != "blocked"))
      ++own.uncertain;
  }
  shovels_.deleted.erase(shovels_.deleted.begin(),
                         shovels_.deleted.lower_bound(start - milliseconds(500)));
  for (const auto& [time, vhost] : shovels_.deleted) ++own.by_vhost[vhost];
  own.uncertain += std::ssize(shovels_.deleted);
  clients_.update(own);
  if (clients_.count() > 0) note_activity();
  if (!clients_.have_left()) read_routes_at_ = {};
  count_clients_at_ = repeat_at(start, milliseconds(500));
}

void QueueWatch::read_routes() {
  const Time start = steady_clock::now();
  routes_ = OldRoutes(old_.list("bindings?columns=vhost,source,destination,destination_type"),
                      old_.list("exchanges?disable_stats=true&columns=vhost,name,arguments"));
  read_routes_at_ = repeat_at(start, seconds(10));
}

void QueueWatch::read_copies() {
  const Time start = steady_clock::now();
  const std::map<QueueName, QueueFacts> copies = new_.queues();
  ExpiryKeeper::Expiries expiries;
  const auto find_and_keep = [&](const QueueName& id) -> const QueueFacts* {
    const auto found = copies.find({id.vhost, name_after_import(id)});
    if (found == copies.end()) return nullptr;
    if (const auto expiry = found->second.limit("expires")) expiries.emplace(found->first, *expiry);
    return &found->second;
  };
  for (auto& [id, job] : jobs_) {
    const QueueFacts* copy = find_and_keep(id);
    job.copy = copy == nullptr ? std::nullopt : std::optional(*copy);
    job.had_consumer |= job.has_new_consumer();
    job.refused &= !job.copy;
    job.lacks_room &= !job.had_consumer;
  }
  for (const auto& [id, balance] : ledger_.all()) {
    const Job* job = find_job(id);
    const auto shovel = shovels_.running.find(id);
    ledger_.observe(
        id, job == nullptr ? nullptr : &job->facts, find_and_keep(id),
        shovel == shovels_.running.end() ? std::nullopt : std::optional(shovel->second.forwarded));
  }
  expiries_.keep(std::move(expiries));
  read_copies_at_ = repeat_at(start, milliseconds(500));
  carry_delivery_limits();
}

// Once for each queue, so that a policy that the operator removes stays removed during this run.
void QueueWatch::carry_delivery_limits() {
  std::map<std::pair<std::string, std::int64_t>, std::vector<std::string>> by_vhost_and_limit;
  for (const auto& [id, job] : jobs_) {
    if (!job.copy || job.has_delivery_limit_check) continue;
    if (const auto limit = missing_delivery_limit(old_, job.facts, *job.copy))
      by_vhost_and_limit[{id.vhost, *limit}].push_back(job.copy->id().name);
  }
  for (const auto& [key, names] : by_vhost_and_limit) {
    set_delivery_limit(new_, key.first, names, key.second);
    note(fmt::format(
        "The policies {}... keep RabbitMQ's default delivery limit of {} in vhost '{}'.",
        kDeliveryLimitPolicy, key.second, key.first));
  }
  for (auto& [id, job] : jobs_) job.has_delivery_limit_check = job.copy.has_value();
}

bool QueueWatch::provide_queue(Job& job) {
  const QueueName& id = job.facts.id();
  job.copy = new_.queue(id);
  if (job.copy) return true;
  definitions_.forget(id);
  import_changes();
  job.copy = new_.queue(id);
  job.refused = !job.copy;
  return !job.refused;
}

void QueueWatch::note_reader(const Job& job) {
  note_activity();
  if (Balance* balance = ledger_.find(job.facts.id())) balance->had_readers = true;
}

void QueueWatch::measure(Job& job) {
  const QueueName& id = job.facts.id();
  const bool has_shovel = shovels_.running.contains(id);
  const Time start = steady_clock::now();
  // Finding the end costs a chunk of messages, so a running shovel is given time to reach it.
  const bool reads_end =
      job.facts.is_stream() && !job.facts.is_down() &&
      (!has_shovel || (job.next_offset >= job.end_offset && start >= job.read_end_at));
  // RabbitMQ takes about 25 s to refuse a stream that is down, and all other queues would wait.
  if (reads_end) job.facts.apply_node_states(old_.nodes());
  job.obstacle.clear();
  try {
    if (job.facts.is_down()) {
      job.obstacle = job.facts.describe_down();
    } else if (!clients_.may_connect(id.vhost)) {
      job.obstacle = clients_.describe_limit(id.vhost);
    } else if (job.facts.is_stream()) {
      if (reads_end) {
        job.end_offset = old_.stream_end(id).offset;
        job.read_end_at = steady_clock::now() + seconds(1);
      }
      job.ready = std::max<std::int64_t>(job.end_offset - job.next_offset, 0);
    } else {
      const OldBroker::Depth depth = old_.depth(id);
      if (depth.ready < job.ready) job.head_expires.reset();
      job.ready = depth.ready;
      job.consumers = std::max<std::int64_t>(depth.consumers - (has_shovel ? 1 : 0), 0);
    }
  } catch (const server::AmqpRefusal& refusal) {
    job.obstacle = fmt::format("The {} cannot be read: {}", job.facts.shown(), refusal.what());
  }
  job.measured_at = steady_clock::now();
  // The consumers of a queue that was down need time to come back.
  if (job.consumers > 0 || !job.obstacle.empty()) job.consumed_at = job.measured_at;
  if (job.consumers > 0) {
    job.had_consumer = true;
    note_reader(job);
  }
  if (job.ready == 0 && !has_shovel && job.obstacle.empty()) job.moved_until = start;
  if (has_work(job) && !routes_.is_fed_by_broker(id)) note_activity();
  decide(job);
}

void QueueWatch::measure_due_jobs() {
  const Time start = steady_clock::now();
  for (const auto& [id, shovel] : shovels_.running) {
    if (jobs_.contains(id) && !shovels_.stopping.contains(id)) measure(jobs_.at(id));
  }
  // Thousands of queues take several steps, so that the shovels are looked after in between.
  const Time until = steady_clock::now() + milliseconds(200);
  visit_in_turn(&last_measured_, [&](Job& job) {
    if (steady_clock::now() >= until) return false;
    if (job.measured_at + seconds(1) <= start && !shovels_.running.contains(job.facts.id()))
      measure(job);
    return true;
  });
}

bool QueueWatch::may_delay(const Job& job) const {
  return !job.had_consumer && !job.is_named && !job.facts.is_stream() &&
         !routes_.is_fed_by_broker(job.facts.id()) && routes_.feeds_another_queue(job.settings());
}

void QueueWatch::decide(Job& job) const {
  QueueSituation queue;
  queue.has_old_consumer = job.consumers > 0;
  queue.was_read_recently = job.was_read_recently(watching_since_, settings_.quiet_period);
  queue.has_new_consumer = job.has_new_consumer();
  queue.is_named = job.is_named;
  queue.clients_have_left = clients_.have_left();
  queue.delays_messages =
      (job.settings().limit("message-ttl") || job.head_expires.value_or(false)) && may_delay(job);
  queue.has_shorter_new_ttl = job.copy && job.copy->is_stricter_than(job.facts, "message-ttl");
  job.decision = job.facts.is_stream() ? MoveDecision::kMove : decide_move(queue);
}

// Only its messages tell a delay queue without a TTL from a work queue with a dead-letter exchange.
void QueueWatch::inspect_head(Job& job) {
  // Looking at a message uses up one of its delivery attempts.
  if (job.settings().limit("delivery-limit").value_or(INT64_MAX) >= kDefaultDeliveryLimit) {
    try {
      ++job.polls;
      job.head_expires = old_.head_expires(job.facts.id());
      return;
    } catch (const server::AmqpRefusal&) {
      // A quorum queue with a single active consumer refuses basic.get.
    }
  }
  note(fmt::format("If messages of the {} have an expiration, it starts again in Leveret.",
                   job.facts.shown()));
}

bool QueueWatch::has_work(const Job& job) const {
  if (job.ready == 0 || job.refused || job.lacks_room) return false;
  if (!clients_.have_left() || !routes_.is_fed_by_broker(job.facts.id())) return true;
  // It moves once, and again after the quiet period. Later messages are about the migration.
  return job.moved_until == Time() || (is_quiet() && job.moved_until < quiet_at());
}

void QueueWatch::refresh_definitions() {
  const bool has_new_queue = steady_clock::now() >= list_at_ && list_queues();
  if (has_new_queue || definitions_.is_due()) import_changes();
}

void QueueWatch::refresh_queues() {
  if (steady_clock::now() >= count_clients_at_) count_clients();
  if (steady_clock::now() >= read_copies_at_) read_copies();
  if (clients_.have_left() && steady_clock::now() >= read_routes_at_) read_routes();
  measure_due_jobs();
}

void QueueWatch::save_if_due() {
  const Time start = steady_clock::now();
  if (start < save_at_) return;
  ledger_.save_changes();
  save_at_ = repeat_at(start, seconds(5));
}

void QueueWatch::look_at_everything() {
  import_changes();
  list_queues();
  read_copies();
  // A message that expires moves between two queues, and one pass can miss it in both.
  for (int pass = 0; pass < 2; ++pass) {
    for (auto& [id, job] : jobs_) {
      if (!job.facts.is_stream()) measure(job);
    }
  }
  for (auto& [id, job] : jobs_) {
    if (!job.facts.is_stream()) continue;
    resume_stream(job);
    measure(job);
  }
}

void QueueWatch::close_balances() {
  for (const std::string& node : old_.nodes().stopped) {
    note(
        fmt::format("RabbitMQ's node {} could not be checked. Make sure that it is stopped, and "
                    "not just cut off from the other nodes.",
                    node));
  }
  for (const auto& [id, job] : jobs_) {
    const std::string shown = job.facts.shown();
    if (job.ready > 0 && routes_.is_fed_by_broker(id)) {
      note(
          fmt::format("The {} gets RabbitMQ's own events, logs or traces. The last ones, which "
                      "came after the clients had left, stay there.",
                      shown));
    }
    Balance* balance = ledger_.find(id);
    if (balance == nullptr || !job.copy) continue;
    if (balance->was_interrupted)
      note(fmt::format("The move of the {} was interrupted, so it may have duplicates.", shown));
    const QueueFacts& queue = job.settings();
    const bool drops_returns = queue.limit("delivery-limit") && !queue.sets("dead-letter-exchange");
    if (balance->was_interrupted && drops_returns) {
      note(fmt::format(
          "If a message of the {} was under way at its last attempt, RabbitMQ has dropped it.",
          shown));
    }
    balance->reconcile(job.ready, drops_returns && !queue.sets("message-ttl"));
    const auto expiry = job.copy->limit("expires");
    if (expiry && balance->queued > 0 && !job.has_new_consumer()) {
      note(fmt::format("The {} expires with its messages unless a client uses it every {} s.",
                       shown, *expiry / 1000));
    }
  }
  ledger_.save_changes();
}

bool QueueWatch::is_idle() const {
  return clients_.have_left() && shovels_.running.empty() &&
         std::all_of(jobs_.begin(), jobs_.end(), [this](const auto& entry) {
           const Job& job = entry.second;
           return job.measured_at != Time() && job.obstacle.empty() && job.consumers == 0 &&
                  !has_work(job);
         });
}

bool QueueWatch::wants_shovel(const Job& job) const {
  if (job.decision != MoveDecision::kMove || !job.obstacle.empty()) return false;
  return has_work(job) || (clients_.count() > 0 && job.has_new_consumer() && job.is_perishable());
}

}  // namespace leveret::ctl::migration
