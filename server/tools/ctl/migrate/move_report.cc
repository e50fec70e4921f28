#include "server/tools/ctl/migrate/move_report.h"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

#include "server/tools/ctl/interaction.h"

namespace leveret::ctl::migration {

std::string MoveReport::progress() const {
  std::int64_t messages = 0;
  std::int64_t queues = 0;
  for (const auto& [id, job] : watch_.jobs()) {
    messages += job.ready;
    queues += job.ready > 0 ? 1 : 0;
  }
  return fmt::format("Moved {}. Left: {} in {} of {}.", count_of(watch_.moved(), "message"),
                     messages, queues, count_of(std::ssize(watch_.jobs()), "queue"));
}

std::vector<std::string> MoveReport::waits() const {
  std::vector<std::string> all;
  if (watch_.clients().count() > 0) all.push_back(watch_.clients().describe());
  for (const auto& [id, shovel] : shovels_.running) {
    if (shovel.finds_queue_full()) {
      const bool was_interrupted =
          watch_.ledger().all().contains(id) && watch_.ledger().all().at(id).was_interrupted;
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
  for (const auto& [id, job] : watch_.jobs()) {
    if (!job.obstacle.empty()) {
      obstacles.insert(job.obstacle);
    } else if (watch_.wants_shovel(job) && !watch_.clients().allows_shovels(id.vhost, 1, 1)) {
      obstacles.insert(watch_.clients().describe_limit(id.vhost));
    } else if (job.decision != MoveDecision::kAwaitNewConsumer || watch_.clients().count() > 0) {
      if (std::string wait = job.describe_wait(); !wait.empty()) usual.push_back(std::move(wait));
    }
  }
  all.insert(all.end(), obstacles.begin(), obstacles.end());
  all.insert(all.end(), usual.begin(), usual.end());
  // A client that connects only to publish is rarely seen, but its messages are.
  if (watch_.clients().count() == 0 &&
      (!watch_.clients().have_left() || (watch_.is_idle() && !watch_.is_quiet()))) {
    all.push_back(fmt::format("RabbitMQ must have no client and no new message for {} s.",
                              settings_.quiet_period.count()));
  }
  return all;
}

// AMQP counts neither dead letters that wait for their target, nor the messages of a quorum queue
// that has no leader.
std::string MoveReport::uncounted_messages() const {
  const std::vector<std::string> stopped = old_.nodes().stopped;
  for (const auto& [id, job] : watch_.jobs()) {
    if (!stopped.empty() && job.facts.type() != "classic" && !job.facts.row().has("online")) {
      return fmt::format("RabbitMQ does not report whether the {} has a majority. Start node {}.",
                         job.facts.shown(), stopped.back());
    }
    if (job.facts.is_stream() || job.refused || job.lacks_room ||
        watch_.routes().is_fed_by_broker(id))
      continue;
    if (job.facts.figure("messages") > 0 || job.facts.figure("messages_dlx") > 0)
      return fmt::format("RabbitMQ's statistics still show messages in {}.", id.shown());
  }
  return "";
}

std::vector<std::string> MoveReport::left_behind() {
  std::vector<std::string> all;
  for (const auto& [id, job] : watch_.jobs()) {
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
  for (const QueueFacts& queue : watch_.temporary()) {
    if (const std::int64_t ready = queue.is_exclusive() ? 0 : old_.depth(queue.id()).ready;
        ready > 0) {
      all.push_back(fmt::format("The {} has {}, and is auto-delete or server-named.", queue.shown(),
                                count_of(ready, "message")));
    }
  }
  return all;
}

std::vector<std::string> MoveReport::balance_table() const {
  std::map<QueueName, std::int64_t> left;
  for (const auto& [id, job] : watch_.jobs()) left[id] = job.ready;
  return watch_.ledger().table(std::move(left));
}

}  // namespace leveret::ctl::migration
