#include <algorithm>
#include <fmt/format.h>
#include <utility>

#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/migrate/mover.h"

namespace leveret::ctl::migration {

bool Mover::is_idle() const {
  return clients_.have_left() && shovels_.empty() &&
         std::all_of(jobs_.begin(), jobs_.end(), [this](const auto& entry) {
           const Job& job = entry.second;
           return job.measured_at != Time() && job.obstacle.empty() && job.consumers == 0 &&
                  !has_work(job);
         });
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
  if (clients_.count() > 0) all.push_back(clients_.describe());
  for (const auto& [id, shovel] : shovels_) {
    if (shovel.finds_queue_full()) {
      const bool was_interrupted =
          ledger_.all().contains(id) && ledger_.all().at(id).was_interrupted;
      all.push_back(fmt::format(
          "The {} would exceed its length limit in Leveret{}. Consume from it there.", id.shown(),
          was_interrupted ? ", where an interruption may have left duplicates" : ""));
    } else if (!shovel.reason.empty()) {
      all.push_back(
          fmt::format("The shovel of {} is {}: {}", id.shown(), shovel.state, shovel.reason));
    }
  }
  // Only the first sentences are shown, so those that ask for a repair come first.
  std::set<std::string> obstacles;
  std::vector<std::string> usual;
  for (const auto& [id, job] : jobs_) {
    if (!job.obstacle.empty()) {
      obstacles.insert(job.obstacle);
    } else if (wants_shovel(job) && !clients_.allows_shovels(id.vhost, 1, 1)) {
      obstacles.insert(clients_.describe_limit(id.vhost));
    } else if (job.decision != MoveDecision::kAwaitNewConsumer || clients_.count() > 0) {
      if (std::string wait = job.describe_wait(); !wait.empty()) usual.push_back(std::move(wait));
    }
  }
  all.insert(all.end(), obstacles.begin(), obstacles.end());
  all.insert(all.end(), usual.begin(), usual.end());
  // A client that connects only to publish is rarely seen, but its messages are.
  if (clients_.count() == 0 && (!clients_.have_left() || (is_idle() && !is_quiet()))) {
    all.push_back(fmt::format("RabbitMQ must have no client and no new message for {} s.",
                              settings_.quiet_period.count()));
  }
  return all;
}

// AMQP counts neither dead letters that wait for their target, nor the messages of a quorum queue
// that has no leader.
std::string Mover::uncounted_messages() const {
  const std::vector<std::string> stopped = old_.nodes().stopped;
  for (const auto& [id, job] : jobs_) {
    if (!stopped.empty() && job.facts.type() != "classic" && !job.facts.row().has("online")) {
      return fmt::format("RabbitMQ does not report whether the {} has a majority. Start node {}.",
                         job.facts.shown(), stopped.back());
    }
    if (job.facts.is_stream() || job.refused || job.lacks_room || routes_.is_fed_by_broker(id))
      continue;
    if (job.facts.figure("messages") > 0 || job.facts.figure("messages_dlx") > 0)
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
    } else if (job.lacks_room && job.ready > 0) {
      all.push_back(fmt::format(
          "The {} has {} that would exceed its length limit in Leveret. Consume from it there, or "
          "purge it in RabbitMQ, and run the command again.",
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

void Mover::close_balances() {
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

std::vector<std::string> Mover::balance_table() const {
  std::map<QueueName, std::int64_t> left;
  for (const auto& [id, job] : jobs_) left[id] = job.ready;
  return ledger_.table(std::move(left));
}

}  // namespace leveret::ctl::migration
