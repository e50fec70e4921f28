#include "server/frontends/mqtt/subscriptions.h"

#include <algorithm>
#include <map>
#include <utility>

#include "protocol/mqtt/encoder.h"
#include "server/core/clients/mqtt_session.h"
#include "server/core/retained/retained_messages.h"
#include "server/frontends/mqtt/inbound.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {
namespace {

struct MqttConsumer final : ClientConsumer {
  Taken deliver(const queue::Effect& effect) override { return outbound->deliver(queue, effect); }
  bool take(const DeliverMail& mail) override {
    if (only_takes_mail) outbound->take_shared(mail);
    return only_takes_mail;
  }

  Outbound* outbound = nullptr;
  std::string levels;  // of a shared subscription
};

}  // namespace

// A SUBSCRIBE packet while its bindings are being made.
struct Subscriptions::Request {
  std::uint16_t id = 0;
  std::vector<Reason> reasons;
  std::map<std::string, Subscription> granted;  // by filter; the last of equal filters counts
  std::string refusal;                          // the first that concerns a permission
};

Subscription* Subscriptions::find(std::string_view filter) {
  const auto at = std::ranges::find(all_, filter, &Subscription::filter);
  return at == all_.end() ? nullptr : &*at;
}

Subscription& Subscriptions::of_group(ConsumerKey key) {
  const auto& consumer = static_cast<const MqttConsumer&>(*connection_.channel().find(key));
  const auto first = std::ranges::lower_bound(all_, consumer.levels, {}, &Subscription::levels);
  return *std::ranges::find(first, all_.end(), key, &Subscription::consumer);
}

void Subscriptions::insert(Subscription subscription) {
  const auto at = std::ranges::upper_bound(all_, subscription.levels, {}, &Subscription::levels);
  all_.insert(at, std::move(subscription));
}

void Subscriptions::note_changed() {
  has_no_local_ =
      std::ranges::any_of(all_, [](const Subscription& one) { return one.options.no_local; });
}

ErrorResult Subscriptions::check_access(const Subscription& subscription) const {
  const AccessCheck access = connection_.client().access();
  const SessionPlace place = connection_.place();
  std::vector<std::string> queues{session_queue_name(place.client_id)};
  if (subscription.is_shared()) queues.push_back(subscription.group_name());
  for (const std::string& queue : queues) {
    if (auto refusal = access.configure_queue(queue)) return refusal;
    if (auto refusal = access.read_queue(queue)) return refusal;
    if (auto refusal = access.bind({std::string(place.exchange), queue})) return refusal;
  }
  return subscription.check_filter(access, place);
}

void Subscriptions::subscribe(const wire::Subscribe& request) {
  const SessionPlace place = connection_.place();
  const auto pending = std::make_shared<Request>();
  pending->id = request.id;
  std::size_t total = all_.size();
  for (const auto& [filter, options] : request.entries) {
    Subscription wanted = Subscription::make(filter, options, place.style);
    const bool is_new = find(filter) == nullptr && !pending->granted.contains(wanted.filter);
    auto reason = static_cast<Reason>(options.qos);
    if (!wanted.fits()) {
      reason = Reason::kTopicFilterInvalid;
    } else if (is_new && total >= connection_.options().subscriptions_per_client) {
      reason = Reason::kQuotaExceeded;
    } else if (const ErrorResult refusal = check_access(wanted)) {
      reason = Reason::kNotAuthorized;
      if (pending->refusal.empty()) pending->refusal = refusal->text;
    } else {
      total += is_new ? 1 : 0;
      wanted.is_allowed = true;
      pending->granted.insert_or_assign(std::string(filter), std::move(wanted));
    }
    pending->reasons.push_back(reason);
  }
  if (pending->granted.empty()) return conclude(*pending);

  SessionChange change;
  // The ledger stores which retained messages are still to be sent.
  change.needs_ledger =
      !retained_of(connection_.loop()).is_empty(connection_.client().vhost_name());
  bool needs_acks = connection_.agreed().is_stored;
  for (const auto& [filter, wanted] : pending->granted) {
    change.bind.push_back(wanted.session_binding(place));
    if (const Subscription* old = find(filter);
        old != nullptr && old->session_binding(place) != change.bind.back()) {
      change.unbind.push_back(old->session_binding(place));
    }
    if (wanted.is_shared()) change.groups.push_back(wanted.group_binding(place));
    change.needs_ledger |= wanted.options.qos == 2;
    needs_acks |= wanted.options.qos > 0;
  }
  connection_.change_definitions(
      std::move(change), [this, pending, needs_acks](const SessionQueues& queues) {
        if (!queues.error)
          return consume_session(!needs_acks, [this, pending] { conclude(*pending); });
        log_of(LogArea::kConnection)
            .error("connection {} (MQTT client '{}'): cannot subscribe: {}", connection_.name(),
                   connection_.client_id(), queues.error->text);
        pending->granted.clear();
        for (Reason& reason : pending->reasons) {
          if (!is_failure(reason)) reason = reason_for(*queues.error);
        }
        conclude(*pending);
      });
}

void Subscriptions::conclude(Request& request) {
  const bool has_retained =
      !retained_of(connection_.loop()).is_empty(connection_.client().vhost_name());
  std::vector<std::string> groups;
  RetainedFeed* feed = nullptr;
  for (auto& [filter, wanted] : request.granted) {
    Subscription* old = find(filter);
    const wire::RetainHandling handling = wanted.options.retain_handling;
    if (wanted.is_shared()) {
      groups.push_back(filter);
    } else if (has_retained && (handling == wire::RetainHandling::kAlways ||
                                (handling == wire::RetainHandling::kIfNew && old == nullptr))) {
      feed = &connection_.outbound().retained_feed();
      wanted.first_seq = feed->add(filter, wanted.options);
    }
    if (old == nullptr) {
      insert(std::move(wanted));
    } else {
      old->options = wanted.options;
      old->imported.reset();
    }
  }
  note_changed();
  if (feed == nullptr) return acknowledge(request, std::move(groups));
  feed->start([this, groups, rest = std::make_shared<Request>(std::move(request))] {
    acknowledge(*rest, groups);
  });
}

void Subscriptions::acknowledge(const Request& request, std::vector<std::string> groups) {
  answer(wire::PacketType::kSuback, request.id, request.reasons);
  if (!request.refusal.empty()) {
    // As in RabbitMQ, only a client that cannot be told the reason is disconnected.
    if (connection_.options().disconnect_on_unauthorized &&
        connection_.agreed().version != wire::Version::k5) {
      return connection_.fail(Reason::kNotAuthorized, request.refusal);
    }
    log_of(LogArea::kAuth)
        .warn("connection {} (MQTT client '{}'): subscription refused: {}", connection_.name(),
              connection_.client_id(), request.refusal);
  }
  consume_groups(std::move(groups));
}

void Subscriptions::unsubscribe(const wire::Subscribe& request) {
  const SessionPlace place = connection_.place();
  SessionChange change;
  std::vector<Reason> reasons;
  std::vector<std::string> filters;
  for (const wire::Subscribe::Entry& entry : request.entries) {
    const Subscription* old = find(entry.filter);
    const bool exists = old != nullptr && std::ranges::find(filters, entry.filter) == filters.end();
    reasons.push_back(exists ? Reason::kSuccess : Reason::kNoSubscriptionExisted);
    if (!exists) continue;
    filters.push_back(old->filter);
    change.unbind.push_back(old->session_binding(place));
  }
  if (filters.empty()) return answer(wire::PacketType::kUnsuback, request.id, reasons);
  // The queue of a group may be deleted before the answer comes, which would end the connection.
  for (const std::string& filter : filters) {
    if (const ClientConsumer* consumer = connection_.channel().find(find(filter)->consumer))
      connection_.channel().cancel_now(*consumer);
  }
  connection_.change_definitions(
      std::move(change), [this, id = request.id, reasons, filters](const SessionQueues& queues) {
        if (queues.error) return connection_.fail(reason_for(*queues.error), queues.error->text);
        for (const std::string& filter : filters) {
          std::erase_if(all_, [&filter](const Subscription& one) { return one.filter == filter; });
          connection_.outbound().cancel_retained(filter);
        }
        note_changed();
        answer(wire::PacketType::kUnsuback, id, reasons);
      });
}

void Subscriptions::answer(wire::PacketType type, std::uint16_t id,
                           const std::vector<Reason>& reasons) {
  wire::write_subscribe_ack(connection_.output().buffer(), connection_.agreed().version, type, id,
                            reasons);
  connection_.note_output();
}

void Subscriptions::resume(const std::vector<exchange::Binding>& bindings,
                           const std::function<void()>& then) {
  for (const exchange::Binding& binding : bindings) {
    std::optional<Subscription> restored = Subscription::restore(binding, connection_.place());
    if (restored) all_.push_back(std::move(*restored));
  }
  std::ranges::sort(all_, {}, &Subscription::levels);
  note_changed();
  consume_session(/*no_ack=*/false, then);
}

void Subscriptions::rejoin_groups() {
  connection_.with_permissions([this] {
    SessionChange change;
    std::vector<std::string> filters;
    for (const Subscription& subscription : all_) {
      // A session from imported definitions has no ledger yet.
      change.needs_ledger |= subscription.options.qos == 2 && connection_.ledger() == nullptr;
      if (!subscription.is_shared() || check_access(subscription)) continue;
      // The queue of the group may have been deleted while the client was away.
      change.groups.push_back(subscription.group_binding(connection_.place()));
      filters.push_back(subscription.filter);
    }
    if (filters.empty() && !change.needs_ledger) return;
    connection_.change_definitions(std::move(change), [this, filters](const SessionQueues& queues) {
      if (queues.error) return connection_.fail(reason_for(*queues.error), queues.error->text);
      consume_groups(filters);
    });
  });
}

// Consumers.

const ClientConsumer* Subscriptions::session_consumer() const {
  return connection_.channel().find(session_key_);
}

SessionQueue Subscriptions::session_queue() const {
  const ClientConsumer* consumer = session_consumer();
  return consumer == nullptr ? SessionQueue() : SessionQueue(connection_.loop(), consumer->queue);
}

// A clean session whose subscriptions all have QoS 0 consumes without acknowledgements, which costs
// less. Its consumer is replaced once it needs them.
void Subscriptions::consume_session(bool no_ack, const std::function<void()>& then) {
  if (const ClientConsumer* current = session_consumer()) {
    if (no_ack || !current->terms.no_ack) return then();
    connection_.channel().cancel_now(*current);
  }
  connection_.outbound().note_new_consumer();
  consume(nullptr, no_ack, then);
}

void Subscriptions::consume_groups(std::vector<std::string> filters) {
  while (!filters.empty() && find(filters.back())->consumer != 0) filters.pop_back();
  if (filters.empty()) return;
  Subscription& next = *find(filters.back());
  filters.pop_back();
  const auto rest = std::make_shared<std::vector<std::string>>(std::move(filters));
  consume(&next, /*no_ack=*/false, [this, rest] {
    // Going through the loop keeps the stack flat for a client with many groups.
    if (!rest->empty())
      connection_.pause_for(0, [this, rest] { consume_groups(std::move(*rest)); });
  });
}

void Subscriptions::consume(Subscription* group, bool no_ack, const std::function<void()>& then) {
  const auto step = [this, group, no_ack, then] {
    ErrorResult refusal;
    const auto queue = connection_.client().find_readable_queue(
        group != nullptr ? group->group_name() : session_queue_name(connection_.client_id()),
        &refusal);
    if (!queue) return connection_.fail(reason_for(*refusal), refusal->text);
    auto consumer = std::make_unique<MqttConsumer>();
    consumer->outbound = &connection_.outbound();
    consumer->tag = "mqtt";
    consumer->terms.no_ack = no_ack;
    // The limit is mqtt.subscriptions_per_client.
    consumer->is_limited = false;
    if (group != nullptr) {
      consumer->levels = group->levels;
      consumer->terms.prefetch = connection_.agreed().send_quota;
      consumer->only_takes_mail = true;
    }
    const auto started = [this, group, added = consumer.get(), then](const ErrorResult& error) {
      if (error) return connection_.fail(reason_for(*error), error->text);
      (group != nullptr ? group->consumer : session_key_) = added->key;
      then();
    };
    connection_.channel().start(*queue, std::move(consumer), started);
  };
  connection_.with_permissions(step, connection_.refusal_for_outage());
}

}  // namespace leveret::server::mqtt
