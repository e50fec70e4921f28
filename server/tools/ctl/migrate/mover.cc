#include "server/tools/ctl/migrate/mover.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <thread>
#include <utility>

#include "server/tools/ctl/interaction.h"

namespace leveret::ctl::migration {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

// A shovel makes room for other queues after this time, even if its own queue never gets empty.
constexpr seconds kTimeSlice{30};
// A shovel that has caught up stays this long for further messages, if no other queue waits.
constexpr seconds kLinger{10};

// When to repeat a request that was sent at `start`. Large brokers are asked less often.
Mover::Time repeat_at(Mover::Time start, seconds least) {
  const Mover::Time now = steady_clock::now();
  return now + std::max<steady_clock::duration>(least, 10 * (now - start));
}

// Visits each entry once, beginning behind *last, until visit() returns false.
template <typename Jobs, typename Visit>
void visit_in_turn(Jobs& jobs, QueueName* last, Visit visit) {
  auto at = jobs.upper_bound(*last);
  for (std::size_t left = jobs.size(); left > 0; --left, ++at) {
    if (at == jobs.end()) at = jobs.begin();
    if (!visit(at->second)) return;
    *last = at->first;
  }
}

// Why Leveret's queue would drop messages if it got these too, or empty.
std::string overflow_of(const QueueFacts& there, std::int64_t messages, std::int64_t bytes) {
  if (there.is_stream() || there.only_rejects_when_full()) return "";
  const auto exceeds = [&there](const char* key, const char* column, std::int64_t added) {
    return added > 0 && there.figure(column) + added > there.limit(key).value_or(INT64_MAX);
  };
  if (!exceeds("max-length", "messages_ready", messages) &&
      !exceeds("max-length-bytes", "message_bytes", bytes))
    return "";
  return fmt::format(
      "The {} would exceed its length limit in Leveret and drop messages. Consume from it there.",
      there.shown());
}

}  // namespace

void Mover::prepare() {
  list_queues();
  remove_shovels();
  // A stream that was deleted in Leveret since an earlier run is copied from its start.
  for (auto& [id, job] : jobs_) {
    if (!job.facts.is_stream()) continue;
    const std::optional<QueueFacts> there = new_.queue(id);
    const bool is_empty_there = !there || (there->is_stream() && there->figure("next_offset") == 0);
    const std::optional<std::int64_t> saved = new_.saved_offset(id);
    // The offset 0 tells a later run that the messages in Leveret's stream are no earlier copy.
    job.next_offset = is_empty_there ? 0 : saved.value_or(0);
    if (saved != job.next_offset) new_.save_offset(id, job.next_offset);
  }
  moved_ = 0;
  // The check has reported these.
  for (std::string& problem : definitions_.import_changes())
    known_problems_.insert(std::move(problem));
  // So that the progress begins with the full number of messages.
  for (auto& [id, job] : jobs_) measure(job);
}

void Mover::import_changes() {
  for (std::string& problem : definitions_.import_changes()) {
    if (!known_problems_.contains(problem)) late_problems_.insert(std::move(problem));
  }
}

bool Mover::list_queues() {
  const Time start = steady_clock::now();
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
    const auto known = jobs_.find(queue.id());
    if (known != jobs_.end()) job = known->second;
    found_new |= known == jobs_.end();
    job.facts = std::move(queue);
  }
  jobs_ = std::move(jobs);
  list_at_ = repeat_at(start, seconds(5));
  return found_new;
}

// The offset is saved before the shovel is deleted, so one of the two always has it.
void Mover::finish(const ShovelStatus& shovel) {
  const QueueName id{shovel.vhost, shovel.queue};
  const auto job = jobs_.find(id);
  const bool is_test = shovel.name != new_.name_for(id);
  // The list of queues is missing if the old broker has failed early.
  const bool may_be_stream = job == jobs_.end() || job->second.facts.is_stream();
  if (!is_test && may_be_stream && shovel.next_offset) new_.save_offset(id, *shovel.next_offset);
  if (!is_test && job != jobs_.end()) {
    if (may_be_stream && shovel.next_offset) job->second.next_offset = *shovel.next_offset;
    job->second.measured_at = {};
    job->second.ready = job->second.forwarded = 0;
  }
  new_.delete_shovel(shovel);
  stopping_.erase(id);
  moved_ += shovel.forwarded;
}

void Mover::remove_shovels() {
  const Time until = steady_clock::now() + std::max(settings_.timeout, seconds(30));
  while (new_.has_shovels()) {
    if (steady_clock::now() >= until)
      throw Outage("Leveret does not stop the migration's shovels.");
    for (const ShovelStatus& shovel : new_.shovels())
      shovel.state == "stopped" ? finish(shovel) : new_.stop_shovel(shovel);
    std::this_thread::sleep_for(milliseconds(50));
  }
  shovels_.clear();
}

void Mover::read_shovels() {
  std::vector<ShovelStatus> all = new_.shovels();
  if (all.empty() && !shovels_.empty() && new_.has_shovels())
    throw Outage("Leveret is stopping or starting, and runs no shovels.");
  shovels_.clear();
  for (ShovelStatus& shovel : all) {
    const QueueName id{shovel.vhost, shovel.queue};
    const auto job = jobs_.find(id);
    if (shovel.state == "stopped") {
      finish(shovel);
      continue;
    }
    // The request is repeated, because a restart of Leveret starts the shovel again.
    if (job == jobs_.end() || stopping_.contains(id) || shovel.name != new_.name_for(id)) {
      new_.stop_shovel(shovel);
    } else if (job->second.forwarded != shovel.forwarded) {
      // A shovel counts from 0 again after a restart of Leveret.
      if (shovel.forwarded < job->second.forwarded) moved_ += job->second.forwarded;
      job->second.forwarded = shovel.forwarded;
      job->second.progressed_at = last_activity_ = steady_clock::now();
    }
    if (job != jobs_.end() && job->second.facts.is_stream() && shovel.next_offset)
      job->second.next_offset = *shovel.next_offset;
    shovels_[id] = std::move(shovel);
  }
}

void Mover::measure(Job& job) {
  const QueueName& id = job.facts.id();
  const bool has_shovel = shovels_.contains(id);
  job.obstacle.clear();
  try {
    if (job.facts.is_down()) {
      job.obstacle = fmt::format("The {} is down in RabbitMQ. Start its nodes.", job.facts.shown());
    } else if (job.facts.is_stream()) {
      // Finding the end costs a chunk of messages, so a running shovel is given time to reach it.
      const bool is_due =
          job.next_offset >= job.end_offset && steady_clock::now() >= job.read_end_at;
      if (is_due || !has_shovel) {
        job.end_offset = old_.stream_end(id).offset;
        job.read_end_at = steady_clock::now() + seconds(1);
      }
      job.ready = std::max<std::int64_t>(job.end_offset - job.next_offset, 0);
    } else {
      const OldBroker::Depth depth = old_.depth(id);
      job.ready = depth.ready;
      job.consumers = std::max<std::int64_t>(depth.consumers - (has_shovel ? 1 : 0), 0);
    }
  } catch (const server::AmqpRefusal& refusal) {
    job.obstacle = fmt::format("The {} cannot be read: {}", job.facts.shown(), refusal.what());
  }
  job.measured_at = steady_clock::now();
  if (job.ready == 0) job.hold.clear();
  if ((job.ready > 0 && !job.refused) || job.consumers > 0) last_activity_ = job.measured_at;
}

void Mover::measure_due_jobs() {
  const Time start = steady_clock::now();
  for (const auto& [id, shovel] : shovels_) {
    if (jobs_.contains(id) && !stopping_.contains(id)) measure(jobs_.at(id));
  }
  // Thousands of queues take several steps, so that the shovels are looked after in between.
  const Time until = steady_clock::now() + milliseconds(200);
  visit_in_turn(jobs_, &last_measured_, [&](Job& job) {
    if (steady_clock::now() >= until) return false;
    if (job.measured_at + seconds(1) <= start && !shovels_.contains(job.facts.id())) measure(job);
    return true;
  });
}

void Mover::count_clients() {
  const Time start = steady_clock::now();
  clients_ = std::max<std::int64_t>(old_.count_other_connections() - std::ssize(shovels_), 0);
  std::set<std::string> names;
  const Rows listed = clients_ > 0 || !shovels_.empty() ? old_.clients() : Rows();
  // The count above wavers while shovels connect, so the user gets the steadier one.
  if (!listed.empty() && !old_.overview().flag("disable_stats")) clients_ = std::ssize(listed);
  for (const JsonFields& client : listed) {
    if (names.size() == 3) break;
    const auto host = client.get("peer_host").string();
    names.insert(fmt::format("user '{}' on {}", client.text_or("user"), host.value_or("a host")));
  }
  client_names_ = fmt::to_string(fmt::join(names, ", "));
  if (clients_ > 0) last_activity_ = steady_clock::now();
  count_clients_at_ = repeat_at(start, seconds(1));
}

bool Mover::should_stop(Job& job, const ShovelStatus& shovel, bool others_wait) {
  const Time now = steady_clock::now();
  if (job.consumers > 0) return true;
  const bool is_limited = job.facts.sets("max-length") && !job.facts.is_stream();
  if ((is_limited || !shovel.reason.empty()) && now >= job.retry_at) {
    job.retry_at = now + seconds(1);
    const std::optional<QueueFacts> there = provide_queue(job);
    if (!there) return true;
    // Measured after Leveret's queue, so that a message on its way is not counted twice.
    measure(job);
    if (!overflow_of(*there, job.ready, 0).empty()) return true;
  }
  // A blocked shovel stays. Its messages would go back, and count toward their delivery limit.
  if (shovel.pending > 0 && shovel.state != "running") return false;
  if (others_wait && now >= job.started_at + kTimeSlice) return true;
  const bool caught_up = job.ready == 0 && shovel.pending == 0;
  return caught_up && (others_wait || clients_ == 0 || now >= job.progressed_at + kLinger);
}

std::optional<QueueFacts> Mover::provide_queue(Job& job) {
  const QueueName& id = job.facts.id();
  if (std::optional<QueueFacts> there = new_.queue(id)) return there;
  definitions_.forget(id);
  import_changes();
  std::optional<QueueFacts> there = new_.queue(id);
  job.refused = !there;
  return there;
}

// Leveret may run on another host or in a container, where the address means another broker. If it
// meant Leveret itself, a shovel would feed its own source.
void Mover::test_connection(const QueueName& queue) {
  const std::string name = new_.start_test_shovel(queue);
  connection_works_ = old_.await_connection("Shovel " + name);
  std::string reason = "the address leads to another broker";
  for (const ShovelStatus& shovel : new_.shovels()) {
    if (shovel.name != name) continue;
    if (shovel.reason.starts_with("source"))
      reason = shovel.reason.substr(0, shovel.reason.find("; destination"));
    new_.delete_shovel(shovel);
  }
  if (connection_works_) return;
  throw Failure(EX_UNAVAILABLE,
                fmt::format("Leveret cannot reach RabbitMQ at {}: {}. With --amqp-url, give an "
                            "address that works both here and on Leveret's host.",
                            old_.amqp_url().shown(), reason));
}

void Mover::start(Job& job) {
  const QueueName& id = job.facts.id();
  job.retry_at = steady_clock::now() + seconds(1);
  const std::optional<QueueFacts> there = provide_queue(job);
  if (!there) return;
  if (!connection_works_) test_connection(id);
  std::optional<std::int64_t> offset;
  if (job.facts.is_stream()) offset = job.next_offset = new_.saved_offset(id).value_or(0);
  measure(job);
  job.hold = overflow_of(*there, job.ready, job.ready > 0 ? job.facts.figure("message_bytes") : 0);
  if (!job.wants_shovel() || !job.hold.empty()) return;
  new_.start_shovel(id, offset);
  job.started_at = job.progressed_at = steady_clock::now();
  shovels_[id].state = "starting";
}

void Mover::start_shovels() {
  // Blocked shovels take no turn away from other queues, but each of them still costs a thread.
  const auto is_working = [](const auto& entry) { return entry.second.reason.empty(); };
  const auto has_room = [&] {
    return shovels_.size() < 2 * settings_.parallel &&
           std::cmp_less(std::count_if(shovels_.begin(), shovels_.end(), is_working),
                         settings_.parallel);
  };
  visit_in_turn(jobs_, &last_started_, [&](Job& job) {
    if (!job.wants_shovel() || shovels_.contains(job.facts.id())) return true;
    if (!has_room()) return false;
    if (job.hold.empty() || steady_clock::now() >= job.retry_at) start(job);
    return true;
  });
}

void Mover::step() {
  const bool has_new_queue = steady_clock::now() >= list_at_ && list_queues();
  if (has_new_queue || definitions_.is_due()) import_changes();
  read_shovels();
  if (steady_clock::now() >= count_clients_at_) count_clients();
  measure_due_jobs();
  const bool others_wait = std::any_of(jobs_.begin(), jobs_.end(),
                                       [this](const auto& entry) {
                                         return entry.second.wants_shovel() &&
                                                entry.second.hold.empty() &&
                                                !shovels_.contains(entry.first);
                                       }) &&
                           shovels_.size() >= settings_.parallel;
  for (const auto& [id, shovel] : shovels_) {
    if (!jobs_.contains(id) || stopping_.contains(id)) continue;
    if (!should_stop(jobs_.at(id), shovel, others_wait)) continue;
    stopping_.insert(id);
    new_.stop_shovel(shovel);
  }
  start_shovels();
}

void Mover::look_at_everything() {
  import_changes();
  list_queues();
  // A message that expires moves between two queues, and one pass can miss it in both.
  for (int pass = 0; pass < 2; ++pass) {
    for (auto& [id, job] : jobs_) {
      if (!job.facts.is_stream()) measure(job);
    }
  }
  for (auto& [id, job] : jobs_) {
    if (!job.facts.is_stream()) continue;
    job.next_offset = new_.saved_offset(id).value_or(0);
    measure(job);
  }
}

bool Mover::is_idle() const {
  return shovels_.empty() && std::all_of(jobs_.begin(), jobs_.end(), [](const auto& entry) {
           const Job& job = entry.second;
           return job.measured_at != Time() && job.obstacle.empty() && job.consumers == 0 &&
                  !job.wants_shovel();
         });
}

std::int64_t Mover::moved() const {
  std::int64_t total = moved_;
  for (const auto& [id, shovel] : shovels_) total += shovel.forwarded;
  return total;
}

std::string Mover::progress() const {
  std::int64_t messages = 0;
  std::int64_t queues = 0;
  for (const auto& [id, job] : jobs_) {
    messages += job.ready;
    queues += job.ready > 0 ? 1 : 0;
  }
  return fmt::format("Moved {}. Left: {} in {} of {}.", count_of(moved(), "message"), messages,
                     queues, count_of(std::ssize(jobs_), "queue"));
}

std::vector<std::string> Mover::waits() const {
  std::vector<std::string> all;
  if (clients_ > 0) {
    all.push_back(
        fmt::format("RabbitMQ has {}{}{}. Point the consumers at Leveret, then the publishers.",
                    count_of(clients_, "client connection"),
                    client_names_.empty() ? "" : ", such as ", client_names_));
  }
  for (const auto& [id, shovel] : shovels_) {
    if (!shovel.reason.empty())
      all.push_back(
          fmt::format("The shovel of {} is {}: {}", id.shown(), shovel.state, shovel.reason));
  }
  std::vector<std::string> consumed;
  for (const auto& [id, job] : jobs_) {
    if (!job.obstacle.empty()) all.push_back(job.obstacle);
    if (!job.hold.empty()) all.push_back(job.hold);
    if (job.consumers > 0)
      consumed.push_back(
          fmt::format("The {} moves when its consumers have left RabbitMQ.", id.shown()));
  }
  all.insert(all.end(), consumed.begin(), consumed.end());
  return all;
}

// AMQP counts neither dead letters that wait for their target, nor the messages of a quorum queue
// that has no leader.
std::string Mover::messages_in_statistics() const {
  for (const auto& [id, job] : jobs_) {
    const std::int64_t count =
        std::max(job.facts.figure("messages"), job.facts.figure("messages_dlx"));
    if (count > 0 && !job.facts.is_stream() && !job.refused)
      return fmt::format("RabbitMQ's statistics still show messages in {}.", id.shown());
  }
  return "";
}

std::vector<std::string> Mover::left_behind() {
  std::vector<std::string> all;
  for (const auto& [id, job] : jobs_) {
    if (job.refused && job.ready > 0) {
      all.push_back(fmt::format("The {} has {}, and could not be created in Leveret.",
                                job.facts.shown(), count_of(job.ready, "message")));
    } else if (job.end_offset > 0 && job.end_offset < job.next_offset) {
      all.push_back(fmt::format(
          "The {} is shorter than when it was copied, so it was deleted and declared again. To "
          "append it from its start, run: leveretctl clear_global_parameter {}",
          job.facts.shown(), new_.name_for(id)));
    }
  }
  for (const QueueFacts& queue : temporary_) {
    if (const std::int64_t ready = queue.is_exclusive() ? 0 : old_.depth(queue.id()).ready;
        ready > 0) {
      all.push_back(fmt::format("The {} has {}, and is auto-delete or server-named.", queue.shown(),
                                count_of(ready, "message")));
    }
  }
  return all;
}

}  // namespace leveret::ctl::migration
