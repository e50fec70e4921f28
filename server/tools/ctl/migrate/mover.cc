#include "server/tools/ctl/migrate/mover.h"

#include <algorithm>
#include <fmt/format.h>
#include <optional>
#include <thread>
#include <utility>

namespace leveret::ctl::migration {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

// A shovel makes room for other queues after this time, even if its own queue never gets empty.
constexpr seconds kTimeSlice{30};
// A shovel that has caught up stays this long for further messages, if no other queue waits.
constexpr seconds kLinger{10};

}  // namespace

void Mover::prepare() {
  watch_.load();
  remove_shovels();
  watch_.prepare();
}

void Mover::step() {
  watch_.refresh_definitions();
  read_shovels();
  watch_.refresh_queues();
  stop_shovels();
  start_shovels();
  watch_.save_if_due();
}

void Mover::note_progress(Job& job, const ShovelStatus& shovel) {
  if (std::exchange(job.forwarded, shovel.forwarded) != shovel.forwarded) {
    job.progressed_at = steady_clock::now();
    if (!watch_.routes().is_fed_by_broker(job.facts.id())) watch_.note_activity();
  }
  if (job.facts.is_stream() && shovel.next_offset) job.next_offset = *shovel.next_offset;
  if ((job.facts.is_stream() ? job.next_offset : job.forwarded) >= job.goal)
    job.moved_until = job.started_at;
  if (shovel.state == "terminated") watch_.ledger().at(job.facts.id()).was_interrupted = true;
}

// The count and the offset are saved before the shovel is deleted, so one of the two has them.
void Mover::finish(const ShovelStatus& shovel) {
  const QueueName id{shovel.vhost, shovel.queue};
  if (shovel.name == new_.name_for(id)) {
    // The list of queues is missing if the old broker has failed early.
    Job* job = watch_.find_job(id);
    const std::optional<QueueFacts> copy = new_.queue(id);
    watch_.ledger().observe(id, job == nullptr ? nullptr : &job->facts, copy ? &*copy : nullptr,
                            shovel.forwarded);
    if (shovel.next_offset) watch_.ledger().at(id).next_offset = *shovel.next_offset;
    watch_.ledger().save(id);
    if (job != nullptr) {
      note_progress(*job, shovel);
      job->measured_at = {};
      job->head_expires.reset();
      job->ready = job->forwarded = 0;
    }
  }
  new_.delete_shovel(shovel);
  shovels_.deleted.emplace(steady_clock::now(), id.vhost);
  shovels_.stopping.erase(id);
}

void Mover::remove_shovels() {
  // Saving a balance would overwrite the stored one.
  if (!watch_.ledger().is_loaded()) watch_.ledger().load();
  const Time start = steady_clock::now();
  while (new_.has_shovels()) {
    const std::vector<ShovelStatus> all = new_.shovels();
    for (const ShovelStatus& shovel : all)
      shovel.state == "stopped" ? finish(shovel) : new_.stop_shovel(shovel);
    const auto is_stuck = [](const ShovelStatus& it) {
      return it.state == "blocked" && it.pending > 0;
    };
    const auto waited = steady_clock::now() - start;
    // Any other shovel gives its messages back after ten seconds.
    if (waited >= seconds(15) && !all.empty() && std::all_of(all.begin(), all.end(), is_stuck)) {
      throw Outage(fmt::format(
          "The shovel of {} holds a message that its delivery limit could drop, and {}.",
          QueueName{all.front().vhost, all.front().queue}.shown(), all.front().reason));
    }
    if (waited >= std::max(settings_.timeout, seconds(30)))
      throw Outage("Leveret does not stop the migration's shovels.");
    std::this_thread::sleep_for(milliseconds(50));
  }
  shovels_.running.clear();
  watch_.ledger().save_changes();
}

void Mover::read_shovels() {
  std::vector<ShovelStatus> all = new_.shovels();
  if (all.empty() && !shovels_.running.empty() && new_.has_shovels())
    throw Outage("Leveret is stopping or starting, and runs no shovels.");
  std::map<QueueName, ShovelStatus> running;
  for (ShovelStatus& shovel : all) {
    const QueueName id{shovel.vhost, shovel.queue};
    // An outage can leave the shovel of test_connection() behind.
    if (shovel.state == "stopped" || shovel.name != new_.name_for(id)) {
      finish(shovel);
      continue;
    }
    Job* job = watch_.find_job(id);
    // The request is repeated, because an outage may have lost it.
    if (job == nullptr || shovels_.stopping.contains(id)) new_.stop_shovel(shovel);
    if (job != nullptr) note_progress(*job, shovel);
    running[id] = std::move(shovel);
  }
  shovels_.running = std::move(running);
}

bool Mover::has_room(const std::string& vhost) const {
  std::size_t working = 0;
  std::int64_t in_vhost = 0;
  for (const auto& [id, shovel] : shovels_.running) {
    // Blocked shovels take no turn away from other queues, but each of them has a connection.
    if (shovel.reason.empty()) ++working;
    if (id.vhost == vhost) ++in_vhost;
  }
  return working < settings_.parallel && shovels_.running.size() < 2 * settings_.parallel &&
         watch_.clients().allows_shovels(vhost, in_vhost + 1, std::ssize(shovels_.running) + 1);
}

bool Mover::should_stop(Job& job, const ShovelStatus& shovel, bool others_wait) {
  const Time now = steady_clock::now();
  if (job.decision != MoveDecision::kMove) return true;
  if (!shovel.reason.empty() && now >= job.retry_at) {
    job.retry_at = now + seconds(1);
    if (!watch_.provide_queue(job)) return true;
  }
  // A queue that only keeps the latest messages is always full, so waiting would never end. After
  // an interruption, duplicates may have filled a queue that does get a consumer.
  if (shovel.finds_queue_full() && job.ready + shovel.pending > 0 && watch_.clients().have_left() &&
      !job.had_consumer && job.copy && job.copy->drops_head() &&
      !watch_.ledger().at(job.facts.id()).was_interrupted) {
    job.lacks_room = true;
    return true;
  }
  // A blocked shovel stays. Its messages would go back, and count toward their delivery limit.
  if (shovel.pending > 0 && shovel.state != "running") return false;
  const seconds turn = shovel.state == "blocked" ? seconds(2) : kTimeSlice;
  if (others_wait && now >= job.started_at + turn) return true;
  if (watch_.has_work(job) || (shovel.pending > 0 && job.ready == 0)) return false;
  if (others_wait || watch_.clients().count() == 0) return true;
  return !watch_.wants_shovel(job) && now >= job.progressed_at + kLinger;
}

void Mover::stop_shovels() {
  const bool others_wait =
      std::any_of(watch_.jobs().begin(), watch_.jobs().end(), [this](const auto& entry) {
        const auto& [id, job] = entry;
        return watch_.has_work(job) && watch_.wants_shovel(job) && !shovels_.running.contains(id) &&
               watch_.clients().allows_shovels(id.vhost, 1, 1) && !has_room(id.vhost);
      });
  std::map<std::string, std::int64_t> in_vhost;
  std::int64_t in_all = 0;
  for (const auto& [id, shovel] : shovels_.running) {
    if (!watch_.jobs().contains(id) || shovels_.stopping.contains(id)) continue;
    if (watch_.clients().allows_shovels(id.vhost, in_vhost[id.vhost] + 1, in_all + 1) &&
        !should_stop(watch_.jobs().at(id), shovel, others_wait)) {
      ++in_vhost[id.vhost];
      ++in_all;
      continue;
    }
    shovels_.stopping.insert(id);
    new_.stop_shovel(shovel);
  }
}

// Leveret may run on another host or in a container, where the address means another broker. If it
// meant Leveret itself, a shovel would feed its own source.
void Mover::test_connection(const QueueName& queue) {
  const auto earlier = old_.connection_addresses();
  const std::string name = new_.start_test_shovel(queue);
  connection_works_ = old_.await_connection("Shovel " + name, earlier);
  std::string reason = "the address leads to another broker";
  for (const ShovelStatus& shovel : new_.shovels()) {
    if (shovel.name != name) continue;
    if (shovel.reason.starts_with("source"))
      reason = shovel.reason.substr(0, shovel.reason.find("; destination"));
    finish(shovel);
  }
  if (connection_works_) return;
  throw Failure(EX_UNAVAILABLE,
                fmt::format("Leveret cannot reach RabbitMQ at {}: {}. With --amqp-url, give an "
                            "address that works both here and on Leveret's host.",
                            old_.amqp_url().shown(), reason));
}

void Mover::start(Job& job) {
  const QueueName& id = job.facts.id();
  if (!watch_.provide_queue(job)) return;
  if (job.facts.is_stream()) watch_.resume_stream(job);
  watch_.measure(job);
  if (watch_.wants_shovel(job) && watch_.may_delay(job) && !job.has_new_consumer()) {
    watch_.inspect_head(job);
    watch_.decide(job);
  }
  if (!watch_.wants_shovel(job)) return;
  watch_.ledger().observe(id, &job.facts, &*job.copy, std::nullopt);
  Balance& balance = watch_.ledger().at(id);
  balance.begin_shovel(job.ready);
  balance.had_consumer = job.had_consumer;
  watch_.ledger().save(id);
  job.started_at = job.progressed_at = job.measured_at;
  job.goal = job.facts.is_stream() ? job.end_offset : job.ready;
  new_.start_shovel(id, job.settings(), job.next_offset);
  shovels_.running[id].state = "starting";
}

void Mover::start_shovels() {
  // What is known about the clients gets old, so a slow broker gets fewer shovels in each step.
  const Time until = steady_clock::now() + seconds(1);
  QueueName visited = last_started_;
  watch_.visit_in_turn(&visited, [&](Job& job) {
    const QueueName& id = job.facts.id();
    if (!watch_.wants_shovel(job) || shovels_.running.contains(id) || !has_room(id.vhost))
      return true;
    if (!connection_works_) {
      if (watch_.provide_queue(job)) test_connection(id);
      return false;
    }
    last_started_ = id;
    start(job);
    return steady_clock::now() < until;
  });
}

}  // namespace leveret::ctl::migration
