#include "server/management/api/messages/restoration.h"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>
#include <string_view>

#include "exchange/extra_keys.h"
#include "protocol/base/words.h"
#include "queue/message/message_editor.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/publish/ingress.h"
#include "server/management/api/messages/messages.h"
#include "server/management/api/messages/recorded_discard.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

queue::MessageRef as_before_discard(const queue::Message& kept) {
  queue::MessageEditor properties(kept);
  protocol::FieldTableBuilder headers;
  for (const auto& [name, value] : properties.header_table()) {
    if (!is_discard_header(name)) headers.value(name, value);
  }
  properties.headers = protocol::FieldTable(headers.bytes());
  if (properties.headers->empty()) properties.headers.reset();
  return properties.build(
      {.priority = properties.priority.value_or(0),
       .expiration_ms =
           whole_number<std::int64_t>(properties.expiration.value_or("")).value_or(-1)});
}

std::string problem_of_queue(std::string_view name, std::string_view what) {
  return fmt::format("queue '{}' {}", name, what);
}

std::string problem_of_exchange(const queue::Message& message, std::string_view what) {
  const std::string_view name = message.exchange();
  return fmt::format("exchange '{}' {}", name.empty() ? "amq.default" : name, what);
}

}  // namespace

std::vector<queue::Entry> Restoration::restore_some(std::span<const queue::Entry>* entries) {
  constexpr std::size_t kBytesAtOnce = 1U << 20;
  sender_.refresh();
  std::vector<Copy> copies;
  std::size_t bytes = 0;
  for (const queue::Entry& entry : *entries) {
    if (bytes >= kBytesAtOnce || sender_.is_batch_full(copies.size(), bytes)) break;
    copies.push_back(prepare(*entry.message));
    bytes += entry.message->footprint();
  }
  find_queues(&copies);
  for (Copy& copy : copies) reserve_room(&copy);
  if (!options_.dry_run) send(&copies);
  std::vector<queue::Entry> restored;
  for (std::size_t i = 0; i < copies.size(); ++i) {
    count(copies[i]);
    if (copies[i].problem.empty()) restored.push_back((*entries)[i]);
  }
  *entries = entries->subspan(copies.size());
  return restored;
}

Restoration::Copy Restoration::prepare(const queue::Message& kept) {
  const std::string_view source = RecordedDiscard(kept).queue_name;
  Copy copy{as_before_discard(kept), options_.destination};
  copy.was_queued = !source.empty();
  if (!copy.queue_name && copy.was_queued && !options_.routes_all) copy.queue_name = source;
  if (!sender_.may_publish_with({kept.exchange(), kept.routing_key()}))
    copy.problem = problem_of_exchange(kept, "needs a write permission that the user lacks");
  return copy;
}

void Restoration::find_queues(std::vector<Copy>* copies) const {
  // In the units of rules, which are about nanoseconds.
  constexpr std::uint64_t kWorkAtOnce = 5'000'000;
  constexpr std::uint64_t kWorkPerQueue = 100;
  std::size_t done = 0;
  call_on(call_.node.loops.at(0), [&](Loop& loop) {
    const auto vhost = routes_of(loop).find(call_["vhost"]);
    for (std::uint64_t work = 0; vhost && done < copies->size() && work < kWorkAtOnce; ++done) {
      Copy& copy = (*copies)[done];
      if (!copy.problem.empty()) continue;
      if (!copy.queue_name) {
        work += route(loop, *vhost, &copy);
      } else if (const auto id = vhost->routes->find_queue(*copy.queue_name)) {
        copy.queues = {*id};
      } else {
        copy.problem = problem_of_queue(*copy.queue_name, "does not exist");
      }
      work += kWorkPerQueue * copy.queues.size();
      for (const QueueId& id : copy.queues) {
        if (vhost->routes->tables().is_control_queue(id))
          copy.problem = "the destination is a router's control queue";
      }
    }
  });
  require_found(done > 0);
  copies->resize(done);
}

std::uint64_t Restoration::route(Loop& loop, const VhostView& vhost, Copy* copy) {
  const queue::MessageRef message = copy->message;
  exchange::RouteRequest request = route_request_of(*message, message->exchange());
  std::vector<std::string> keys;
  // The header was checked when the message was published.
  static_cast<void>(exchange::read_extra_keys(request.headers, exchange::kCc, &keys));
  const std::vector<std::string_view> extra_keys(keys.begin(), keys.end());
  request.extra_keys = extra_keys;
  request.require_all = exchange::requires_all(request.headers);
  // A deduplicating exchange may remember this very message, so it has to let it pass.
  request.probe = request.deduplicate_later = true;
  // Like a dead letter, a message from a queue repeats the step of its routing slip.
  const bool repeats_step = copy->was_queued && request.headers.find(exchange::kSlipHeader);
  const Routed routed = route_message(
      loop, vhost, repeats_step ? MessageSource::kDeadLetter : MessageSource::kClientAgain, request,
      &copy->queues);
  routed.update_slip(&copy->message);
  if (routed.too_costly) {
    copy->problem = problem_of_exchange(*message, "has rules that exceed the work limit");
  } else if (copy->queues.empty()) {
    const bool exists = request.exchange.empty() || vhost.routes->find_exchange(request.exchange);
    copy->problem =
        problem_of_exchange(*message, exists ? "has no matching binding" : "does not exist");
  }
  return routed.rule_work;
}

Restoration::Target& Restoration::target(const QueueId& id) {
  Target& to = targets_[id];
  if (std::exchange(to.is_current, true) || !to.problem.empty()) return to;
  try {
    to.room = spare_capacity_of(call_.node.loops, id);
  } catch (const std::runtime_error& error) {
    to.problem = error.what();
  }
  return to;
}

void Restoration::reserve_room(Copy* copy) {
  if (!copy->problem.empty()) return;
  const auto bytes = static_cast<std::int64_t>(copy->message->body_size());
  for (const QueueId& id : copy->queues) {
    Target& to = target(id);
    if (to.problem.empty() && (to.room.messages <= 0 || to.room.body_bytes < bytes))
      to.problem = problem_of_queue(to.room.name, "is full");
    copy->problem = to.problem;
    if (to.room.consumers == 0 && (to.room.has_zero_ttl || copy->message->expiration_ms() == 0))
      copy->problem = problem_of_queue(to.room.name, "has no consumer, and the TTL is 0");
    if (!copy->problem.empty()) return;
  }
  for (const QueueId& id : copy->queues) {
    SpareCapacity& room = targets_[id].room;
    --room.messages;
    room.body_bytes -= bytes;
  }
}

void Restoration::send(std::vector<Copy>* copies) {
  std::map<QueueId, std::vector<Copy*>> by_queue;
  std::size_t messages = 0;
  std::size_t body_bytes = 0;
  for (Copy& copy : *copies) {
    if (!copy.problem.empty()) continue;
    ++messages;
    body_bytes += copy.message->charged_bytes();
    for (const QueueId& id : copy.queues) by_queue[id].push_back(&copy);
  }
  sender_.wait_for_rates(messages, body_bytes);
  require_no_alarm(call_.node);
  require_room_in_vhost(call_);
  for (const auto& [id, some] : by_queue) send_to(id, some);
}

void Restoration::send_to(const QueueId& id, const std::vector<Copy*>& copies) {
  Target& to = targets_[id];
  to.is_current = false;
  std::vector<queue::MessageRef> messages;
  messages.reserve(copies.size());
  for (const Copy* copy : copies) messages.push_back(copy->message);
  std::vector<std::size_t> duplicates;
  std::size_t taken = 0;
  try {
    taken = put_into_queue(call_.node.loops, id, messages, &duplicates);
    if (taken < copies.size()) to.problem = problem_of_queue(to.room.name, "is full");
  } catch (const std::runtime_error& error) {
    to.problem = error.what();
  }
  for (const std::size_t index : duplicates) {
    Copy& copy = *copies[index];
    if (++copy.duplicates == copy.queues.size())
      copy.problem =
          problem_of_queue(to.room.name, "has a message with the same deduplication value");
  }
  for (std::size_t i = taken; i < copies.size(); ++i) copies[i]->problem = to.problem;
}

void Restoration::count(const Copy& copy) {
  if (copy.problem.empty()) {
    for (const QueueId& id : copy.queues) {
      const SpareCapacity& room = targets_[id].room;
      Tally& tally = tallies_[{"", room.name}];
      ++tally.messages;
      tally.consumers = room.consumers;
    }
    return;
  }
  // Any number of deleted queues may have left messages.
  constexpr std::size_t kRowsMax = 10'000;
  std::pair key(copy.problem, copy.queue_name.value_or(""));
  if (tallies_.size() >= kRowsMax && !tallies_.contains(key))
    key = {"there are too many problems to list", ""};
  ++tallies_[key].messages;
}

void Restoration::write_destinations(JsonWriter& out) const {
  out.objects("destinations", tallies_, [&](const auto& row) {
    const auto& [problem, name] = row.first;
    out.field("queue", name).field("matched", row.second.messages);
    out.field("done", problem.empty() ? row.second.messages : 0);
    out.field("consumers", row.second.consumers);
    if (!problem.empty()) out.field("problem", problem);
  });
}

}  // namespace leveret::server
