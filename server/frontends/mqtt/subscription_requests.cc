#include <algorithm>
#include <iterator>
#include <list>
#include <map>
#include <set>
#include <utility>

#include "protocol/mqtt/encoder.h"
#include "server/core/retained/retained_messages.h"
#include "server/frontends/mqtt/inbound.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/subscriptions.h"
#include "server/runtime/process/log_area.h"

// The part of Subscriptions that handles SUBSCRIBE and UNSUBSCRIBE.
namespace leveret::server::mqtt {

// One packet, until it is answered.
struct Subscriptions::Request {
  std::uint16_t id = 0;
  std::size_t entries = 0;
  std::vector<Reason> reasons = {};                  // of the entries that have been checked
  std::map<std::string, Subscription> granted = {};  // by filter; the last of equal filters counts
  std::string refusal = {};                          // the first that concerns a permission
};

// Consecutive packets of one type, whose changes are stored together.
struct Subscriptions::Batch {
  wire::PacketType type = wire::PacketType::kSubscribe;
  std::list<Request> requests;
  std::list<Request> postponed;             // These follow one at a time.
  std::set<std::string> changed;            // the filters that are added or removed
  std::map<std::string, bool> sys_filters;  // true: it gets the current values after SUBACK
  std::size_t entries = 0;
};

Subscriptions::Request& Subscriptions::begin_request(wire::PacketType type,
                                                     const wire::Subscribe& packet) {
  if (!batch_) batch_ = std::make_shared<Batch>();
  batch_->type = type;
  std::list<Request>& requests = batch_->requests;
  // After a wait for the auth service, the same packet comes again.
  if (requests.empty() || requests.back().reasons.size() == requests.back().entries) {
    requests.push_back({packet.id, packet.entries.size()});
    batch_->entries += packet.entries.size();
  }
  return requests.back();
}

void Subscriptions::subscribe(const wire::Subscribe& packet) {
  Request& request = begin_request(wire::PacketType::kSubscribe, packet);
  while (request.reasons.size() < request.entries)
    request.reasons.push_back(decide(packet.entries[request.reasons.size()], request));
}

Reason Subscriptions::decide(const wire::Subscribe::Entry& entry, Request& request) {
  Subscription wanted = Subscription::make(entry.filter, entry.options, connection_.agreed().style);
  if (!wanted.fits()) return Reason::kTopicFilterInvalid;
  const bool is_new = find(entry.filter) == nullptr && !batch_->changed.contains(wanted.filter);
  if (is_new &&
      all().size() + batch_->changed.size() >= connection_.options().subscriptions_per_client) {
    return Reason::kQuotaExceeded;
  }
  if (const ErrorResult refusal = check_access(wanted)) {
    if (request.refusal.empty()) request.refusal = refusal->text;
    return Reason::kNotAuthorized;
  }
  if (is_new) batch_->changed.insert(wanted.filter);
  wanted.is_allowed = true;
  if (connection_.agreed().is_bridge) {
    wanted.options.no_local = !wanted.is_shared();
    wanted.options.retain_as_published = true;
  }
  request.granted.insert_or_assign(std::string(entry.filter), std::move(wanted));
  return static_cast<Reason>(entry.options.qos);
}

void Subscriptions::unsubscribe(const wire::Subscribe& packet) {
  Request& request = begin_request(wire::PacketType::kUnsubscribe, packet);
  for (const wire::Subscribe::Entry& entry : packet.entries) {
    const bool exists =
        find(entry.filter) != nullptr && batch_->changed.emplace(entry.filter).second;
    request.reasons.push_back(exists ? Reason::kSuccess : Reason::kNoSubscriptionExisted);
  }
}

void Subscriptions::commit_before(const wire::Frame& next) {
  // This bounds the time for which one batch occupies the control loop.
  constexpr std::size_t kBatchEntries = 2048;
  // A refusal may end the connection, and later packets must then have no effect.
  if (next.status == wire::Frame::Status::kComplete && next.type == batch_->type &&
      batch_->entries < kBatchEntries && batch_->requests.back().refusal.empty()) {
    return;
  }
  const BatchRef batch = std::exchange(batch_, nullptr);
  if (batch->type == wire::PacketType::kUnsubscribe) return unbind(batch);
  log_limits(*batch);
  bind(batch);
}

// The lines name no filter, so that the log recognises them as repetitions and limits their rate.
void Subscriptions::log_limits(const Batch& batch) const {
  const auto log = [&](Reason reason, std::string_view why) {
    std::ptrdiff_t count = 0;
    for (const Request& request : batch.requests)
      count += std::ranges::count(request.reasons, reason);
    if (count == 0) return;
    log_of(LogArea::kConnection)
        .warn("connection {} (MQTT client '{}'): {} of {} subscriptions refused: {}",
              connection_.name(), connection_.client_id(), count, batch.entries, why);
  };
  log(Reason::kQuotaExceeded,
      "the session has reached mqtt.subscriptions_per_client; raise it, or use wildcards");
  log(Reason::kTopicFilterInvalid,
      "a filter may have 255 bytes, and a shared one 250 bytes without a line end");
}

void Subscriptions::bind(const BatchRef& batch) {
  std::map<std::string_view, const Subscription*> latest;
  for (const Request& request : batch->requests) {
    for (const auto& [filter, wanted] : request.granted) latest[filter] = &wanted;
  }
  if (latest.empty()) return acknowledge(batch);

  const SessionPlace place = connection_.place();
  SessionChange change;
  // The ledger stores which retained messages are still to be sent.
  change.needs_ledger =
      !retained_of(connection_.loop()).is_empty(connection_.client().vhost_name());
  bool needs_acks = connection_.agreed().is_stored;
  std::uint64_t new_consumers = session_consumer() == nullptr ? 1 : 0;
  for (const auto& [filter, wanted] : latest) {
    change.bind.push_back(wanted->session_binding(place));
    if (const Subscription* old = find(filter)) {
      std::ranges::remove_copy(old->stored_bindings(place), std::back_inserter(change.unbind),
                               change.bind.back());
    }
    if (wanted->is_shared()) change.groups.push_back(wanted->group_binding(place));
    if (wanted->is_shared() && find(filter) == nullptr) ++new_consumers;
    change.needs_ledger |= wanted->options.qos == 2;
    needs_acks |= wanted->options.qos > 0;
  }
  if (const auto error = connection_.client().objects().check_room(Held::kConsumers, new_consumers))
    return refuse(batch, *error);
  connection_.change_definitions(
      std::move(change), [this, batch, needs_acks](const SessionQueues& queues) {
        if (queues.error) return refuse(batch, *queues.error);
        consume_session(!needs_acks, [this, batch] { join_groups(batch); });
      });
}

void Subscriptions::refuse(const BatchRef& batch, const protocol::AmqpError& error) {
  std::list<Request>& requests = batch->requests;
  // The error may concern only one packet, for example one whose group exceeds the queue limit.
  if (requests.size() > 1) {
    batch->postponed.splice(batch->postponed.end(), requests, std::next(requests.begin()),
                            requests.end());
    return bind(batch);
  }
  log_of(LogArea::kConnection)
      .error("connection {} (MQTT client '{}'): cannot subscribe: {}", connection_.name(),
             connection_.client_id(), error.text);
  for (Reason& reason : requests.front().reasons) {
    if (!is_failure(reason)) reason = reason_for(error);
  }
  acknowledge(batch);
}

// This comes before SUBACK, so that a member gets its share of every later message.
void Subscriptions::join_groups(const BatchRef& batch) {
  std::vector<std::string> groups;
  for (const Request& request : batch->requests) {
    for (const auto& [filter, wanted] : request.granted) {
      if (wanted.is_shared()) groups.push_back(put(wanted).filter);
    }
  }
  consume_groups(std::move(groups), [this, batch] { activate(batch); });
}

void Subscriptions::activate(const BatchRef& batch) {
  const bool has_retained =
      !retained_of(connection_.loop()).is_empty(connection_.client().vhost_name());
  RetainedFeed* feed = nullptr;
  for (Request& request : batch->requests) {
    for (auto& [filter, wanted] : request.granted) {
      if (wanted.is_shared()) continue;
      const wire::RetainHandling handling = wanted.options.retain_handling;
      const bool wants_retained =
          handling == wire::RetainHandling::kAlways ||
          (handling == wire::RetainHandling::kIfNew && find(filter) == nullptr);
      if (is_sys_topic(filter)) {
        batch->sys_filters[filter] |= wants_retained;
      } else if (has_retained && wants_retained) {
        feed = &connection_.outbound().retained_feed();
        wanted.first_seq = feed->add(filter, wanted.options);
      }
      put(std::move(wanted));
    }
  }
  if (feed == nullptr) return acknowledge(batch);
  feed->start([this, batch] { acknowledge(batch); });
}

void Subscriptions::acknowledge(const BatchRef& batch) {
  answer(wire::PacketType::kSuback, *batch);
  for (const auto& [filter, wants_current] : std::exchange(batch->sys_filters, {}))
    feed_sys(*find(filter), wants_current);
  if (const std::string& refusal = batch->requests.back().refusal; !refusal.empty()) {
    // As in RabbitMQ, only a client that cannot be told the reason is disconnected.
    if (connection_.options().disconnect_on_unauthorized &&
        connection_.agreed().version != wire::Version::k5) {
      return connection_.fail(Reason::kNotAuthorized, refusal);
    }
    log_of(LogArea::kAuth)
        .warn("connection {} (MQTT client '{}'): subscription refused: {}", connection_.name(),
              connection_.client_id(), refusal);
  }
  if (batch->postponed.empty()) return;
  batch->requests.clear();
  batch->requests.splice(batch->requests.end(), batch->postponed, batch->postponed.begin());
  connection_.pause_for(0, [this, batch] { bind(batch); });
}

void Subscriptions::unbind(const BatchRef& batch) {
  if (batch->changed.empty()) return answer(wire::PacketType::kUnsuback, *batch);
  SessionChange change;
  for (const std::string& filter : batch->changed) {
    const Subscription& old = *find(filter);
    std::ranges::move(old.stored_bindings(connection_.place()), std::back_inserter(change.unbind));
    // The queue of a group may be deleted before the answer comes, which would end the connection.
    if (const ClientConsumer* consumer = connection_.channel().find(old.consumer))
      connection_.channel().cancel_now(*consumer);
  }
  connection_.change_definitions(std::move(change), [this, batch](const SessionQueues& queues) {
    if (queues.error) return connection_.fail(reason_for(*queues.error), queues.error->text);
    for (const std::string& filter : batch->changed) {
      set_.erase(filter);
      connection_.outbound().cancel_retained(filter);
      if (sys_feed_) sys_feed_->remove(filter);
    }
    connection_.await_auto_deletes([this, batch] { answer(wire::PacketType::kUnsuback, *batch); });
  });
}

void Subscriptions::answer(wire::PacketType type, const Batch& batch) {
  for (const Request& request : batch.requests) {
    wire::write_subscribe_ack(connection_.output().buffer(), connection_.agreed().version, type,
                              request.id, request.reasons);
  }
  connection_.note_output();
}

}  // namespace leveret::server::mqtt
