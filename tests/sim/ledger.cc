#include "tests/sim/ledger.h"

#include <algorithm>

namespace leveret::sim {
namespace {

std::string name(QueueName queue, const Copy& copy) {
  return "queue " + std::to_string(queue) + " message " + std::to_string(copy.id) + " (seq " +
         std::to_string(copy.seq) + ")";
}

bool certain(const Progress& progress, const Crash& crash) {
  if (progress.stage == Stage::kSafe) return true;
  if (progress.stage != Stage::kWritten) return false;
  return !crash.power_cut || progress.at <= crash.durable;
}

bool possible(const Progress& progress) {
  return progress.stage != Stage::kNone;
}

}  // namespace

void Ledger::add_queue(QueueName queue, bool has_delivery_limit) {
  queues_[queue].has_delivery_limit = has_delivery_limit;
}

void Ledger::forget_queue(QueueName queue) {
  queues_.erase(queue);
}

Copy& Ledger::add(QueueName queue, Copy copy) {
  Queue& q = queues_.at(queue);
  q.by_seq[copy.seq] = copy.id;
  const auto [at, added] = q.copies.emplace(copy.id, std::move(copy));
  if (!added) throw Violation(name(queue, at->second) + " published twice");
  return at->second;
}

Copy& Ledger::at(QueueName queue, Id id) {
  return queues_.at(queue).copies.at(id);
}

Copy* Ledger::find(QueueName queue, Id id) {
  const auto q = queues_.find(queue);
  if (q == queues_.end()) return nullptr;
  const auto copy = q->second.copies.find(id);
  return copy == q->second.copies.end() ? nullptr : &copy->second;
}

Copy& Ledger::at_seq(QueueName queue, std::uint64_t seq) {
  Queue& q = queues_.at(queue);
  const auto at = q.by_seq.find(seq);
  if (at == q.by_seq.end()) {
    throw Violation("queue " + std::to_string(queue) + " knows of no seq " + std::to_string(seq));
  }
  return q.copies.at(at->second);
}

void Ledger::confirmed(Id id) {
  for (auto& [queue_name, queue] : queues_) {
    Copy* copy = find(queue_name, id);
    if (copy != nullptr && copy->persistent) copy->publish.stage = Stage::kSafe;
  }
}

void Ledger::asked(const Note& note) {
  Copy* copy = find(note.queue, note.id);
  if (copy == nullptr) return;
  switch (note.kind) {
    case Note::Kind::kPublish:
      copy->publish.stage = Stage::kAsked;
      break;
    case Note::Kind::kSettle:
      if (copy->settled_elsewhere) break;
      if (copy->settle.stage != Stage::kNone) {
        throw Violation(name(note.queue, *copy) + " settled twice");
      }
      copy->settle.stage = Stage::kAsked;
      break;
    case Note::Kind::kCount:
      copy->counts.push_back({note.count, {Stage::kAsked, 0}});
      copy->returns = note.count;
      break;
  }
}

void Ledger::written(const std::vector<Note>& notes, queue::store::JournalPosition at) {
  for (const Note& note : notes) {
    Copy* copy = find(note.queue, note.id);
    if (copy == nullptr) continue;
    switch (note.kind) {
      case Note::Kind::kPublish:
        if (copy->publish.stage == Stage::kAsked) copy->publish = {Stage::kWritten, at};
        break;
      case Note::Kind::kSettle:
        if (copy->settle.stage == Stage::kAsked) copy->settle = {Stage::kWritten, at};
        break;
      case Note::Kind::kCount:
        for (auto& [count, progress] : copy->counts) {
          if (count == note.count && progress.stage == Stage::kAsked) {
            progress = {Stage::kWritten, at};
          }
        }
        break;
    }
  }
}

void Ledger::check_delivery(QueueName queue, std::uint64_t seq, Id id, bool redelivered,
                            bool awaits_disk) {
  Copy* copy = find(queue, id);
  if (copy == nullptr) {
    throw Violation("queue " + std::to_string(queue) + " delivered message " + std::to_string(id) +
                    " that it was not given");
  }
  if (copy->seq != seq) throw Violation(name(queue, *copy) + " has another seq");
  if (copy->live != Copy::Live::kReady) throw Violation(name(queue, *copy) + " is not ready");
  if (copy->seen && !redelivered && !damaged_) {
    throw Violation(name(queue, *copy) + " lost its redelivered flag");
  }
  if (damaged_ || awaits_disk) return;
  if (clock_ != nullptr) return check_selection(queue, *copy);
  for (const auto& [other_id, other] : queues_.at(queue).copies) {
    if (!other.persistent || other.live != Copy::Live::kReady) continue;
    if (other.level > copy->level || (other.level == copy->level && other.seq < copy->seq)) {
      throw Violation(name(queue, *copy) + " delivered before " + name(queue, other));
    }
  }
}

void Ledger::check_selection(QueueName queue, const Copy& copy) const {
  if (clock_->wall_ms() < copy.retry_at) throw Violation(name(queue, copy) + " was retried early");
  for (const auto& [id, other] : queues_.at(queue).copies) {
    if (copy.group.empty() || other.group != copy.group || !other.persistent) continue;
    if (other.live == Copy::Live::kUnacked ||
        (other.live == Copy::Live::kReady && other.seq < copy.seq)) {
      throw Violation(name(queue, copy) + " did not wait for " + name(queue, other));
    }
  }
}

std::uint64_t Ledger::ready(QueueName queue) const {
  const auto& copies = queues_.at(queue).copies;
  return static_cast<std::uint64_t>(
      std::count_if(copies.begin(), copies.end(), [](const auto& entry) {
        return entry.second.persistent && entry.second.live == Copy::Live::kReady;
      }));
}

std::uint64_t Ledger::transient_ready(QueueName queue) const {
  const auto& copies = queues_.at(queue).copies;
  return static_cast<std::uint64_t>(
      std::count_if(copies.begin(), copies.end(), [](const auto& entry) {
        return !entry.second.persistent && entry.second.live == Copy::Live::kReady;
      }));
}

void Ledger::purge_transient(QueueName queue) {
  for (auto& [id, copy] : queues_.at(queue).copies) {
    if (!copy.persistent && copy.live == Copy::Live::kReady) copy.live = Copy::Live::kGone;
  }
}

std::uint64_t Ledger::ready_bytes(QueueName queue) const {
  std::uint64_t bytes = 0;
  for (const auto& [id, copy] : queues_.at(queue).copies) {
    if (copy.persistent && copy.live == Copy::Live::kReady) bytes += copy.body_bytes;
  }
  return bytes;
}

void Ledger::check_copy(QueueName queue_name, const Queue& queue, const Copy& copy,
                        const FoundById& found, const Crash& crash,
                        std::vector<Id>* missing) const {
  const auto at = found.find({queue_name, copy.id});
  if (at == found.end()) {
    if (certain(copy.publish, crash) && !possible(copy.settle)) missing->push_back(copy.id);
    return;
  }
  if (!possible(copy.publish)) {
    throw Violation(name(queue_name, copy) + " was not persistent, and is back");
  }
  if (at->second.seq != copy.seq) {
    throw Violation(name(queue_name, copy) + " is back with seq " + std::to_string(at->second.seq));
  }
  if (damaged_) return;
  if (certain(copy.settle, crash)) {
    throw Violation(name(queue_name, copy) + " was settled, and is back");
  }
  if (copy.seen && !at->second.redelivered) {
    throw Violation(name(queue_name, copy) + " is back without its redelivered flag");
  }
  if (!queue.has_delivery_limit) return;
  for (const auto& [count, progress] : copy.counts) {
    if (certain(progress, crash) && at->second.count < count) {
      throw Violation(name(queue_name, copy) + " is back with " + std::to_string(at->second.count) +
                      " returns instead of " + std::to_string(count));
    }
  }
}

void Ledger::check_moved(QueueName queue_name, const Copy& copy, const FoundById& found,
                         const Crash& crash) const {
  if (copy.moved_to.empty() || copy.settle.stage == Stage::kSafe) return;
  const bool here = found.contains({queue_name, copy.id});
  for (const auto& [target, id] : copy.moved_to) {
    const auto q = queues_.find(target);
    if (q == queues_.end()) continue;
    const Copy& moved = q->second.copies.at(id);
    const bool there = found.contains({target, id});
    if (here && there && copy.moved_by_one_record) {
      throw Violation(name(queue_name, copy) + " is back, and its dead letter " +
                      name(target, moved) + ", too");
    }
    if (!here && !there && certain(copy.publish, crash) && !possible(moved.settle)) {
      throw Violation(name(queue_name, copy) + " is gone, and its dead letter " +
                      name(target, moved) + ", too");
    }
  }
}

// A message is in all its queues, or in none.
void Ledger::check_groups(const FoundById& found) const {
  std::set<Id> present;
  for (const auto& [place, message] : found) {
    present.insert(place.second);
  }
  for (const auto& [queue_name, queue] : queues_) {
    for (const auto& [id, copy] : queue.copies) {
      if (!present.contains(id) || !possible(copy.publish) || possible(copy.settle)) continue;
      if (!found.contains({queue_name, id})) {
        throw Violation(name(queue_name, copy) + " is only in its other queues");
      }
    }
  }
}

void Ledger::check_recovered(const FoundQueues& found_queues, const Crash& crash) const {
  FoundById found;
  for (const auto& [queue_name, messages] : found_queues) {
    const auto queue = queues_.find(queue_name);
    if (queue == queues_.end()) continue;
    for (const Found& message : messages) {
      if (!queue->second.copies.contains(message.id)) {
        throw Violation("queue " + std::to_string(queue_name) + " has message " +
                        std::to_string(message.id) + " that it was not given");
      }
      if (!found.emplace(std::pair{queue_name, message.id}, message).second) {
        throw Violation("queue " + std::to_string(queue_name) + " has message " +
                        std::to_string(message.id) + " twice");
      }
    }
  }
  std::vector<Id> missing;
  for (const auto& [queue_name, queue] : queues_) {
    for (const auto& [id, copy] : queue.copies) {
      check_copy(queue_name, queue, copy, found, crash, &missing);
    }
  }
  const std::set<Id> distinct(missing.begin(), missing.end());
  if (distinct.size() > crash.flips) {
    throw Violation("message " + std::to_string(*distinct.begin()) + " is lost, and " +
                    std::to_string(distinct.size() - 1) + " others");
  }
  if (!distinct.empty() && !crash.damage_reported) {
    throw Violation("message " + std::to_string(*distinct.begin()) +
                    " is lost, and no damage was reported");
  }
  if (damaged_) return;
  for (const auto& [queue_name, queue] : queues_) {
    for (const auto& [id, copy] : queue.copies) check_moved(queue_name, copy, found, crash);
  }
  check_groups(found);
}

void Ledger::take_recovered(const FoundQueues& found) {
  for (auto& [queue_name, queue] : queues_) {
    std::map<Id, Found> here;
    if (const auto at = found.find(queue_name); at != found.end()) {
      for (const Found& message : at->second) here.emplace(message.id, message);
    }
    queue.by_seq.clear();
    for (auto& [id, copy] : queue.copies) {
      const auto at = here.find(id);
      copy.moved_to.clear();
      copy.moved_by_one_record = true;
      if (at == here.end()) {
        copy.live = Copy::Live::kGone;
        if (possible(copy.publish) && !possible(copy.settle) && damaged_) copy.damaged = true;
        copy.settle.stage = Stage::kSafe;
        continue;
      }
      queue.by_seq[copy.seq] = id;
      // From this count on a message is dead and kept; see LOG_FORMAT.md.
      copy.live = at->second.count >= 0x7FFFFFFC ? Copy::Live::kGone : Copy::Live::kReady;
      copy.publish.stage = Stage::kSafe;
      copy.settle = {};
      copy.settled_elsewhere = false;
      if (at->second.count < copy.returns) copy.retry_at = 0;
      copy.counts = {{at->second.count, {Stage::kSafe, 0}}};
    }
  }
}

}  // namespace leveret::sim
