#include "server/frontends/stomp/subscriptions.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "config/rule/parser.h"
#include "exchange/content/field_advice.h"
#include "server/frontends/stomp/session.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::stomp {

struct Subscriptions::Setup {
  SubscribeRequest request;
  exchange::Binding binding;
  std::shared_ptr<const config::rule::Expression> rule;
  bool is_temporary = false;
  bool is_to_topic = false;
  bool is_to_router = false;
  // A durable subscription may be bound with the selector of an earlier SUBSCRIBE.
  bool may_have_old_selectors = false;
  std::vector<exchange::Binding> old_selectors;

  std::string& queue_name() { return request.queue.declaration.name; }
};

namespace {

// Returns true after the first warning.
bool warn_of_properties(const config::rule::Expression& part, const std::string& connection) {
  const bool is_header = part.field && part.field->kind == config::rule::Field::Kind::kHeader;
  const std::string property = is_header ? exchange::property_like(part.field->name) : "";
  // STOMP spells its own headers with hyphens, so user_id and userId are ordinary headers.
  if (property.empty() || (part.field->name.find_first_of("_ITE") != property.npos &&
                           !part.field->name.starts_with("JMS")))
    return std::ranges::any_of(part.operands,
                               [&](const auto& it) { return warn_of_properties(it, connection); });
  log_of(LogArea::kConnection)
      .warn(
          "connection {}: the selector reads the header {}, which the broker keeps as a property; "
          "write properties.{}",
          connection, part.field->name, property);
  return true;
}

}  // namespace

Receiver::Taken Subscription::deliver(const queue::Effect& delivery) {
  if (delivery.appended) session->note_reliance();
  session->deliveries().deliver(*this, delivery, 0);
  return session->after_delivery(queue, delivery.consumer);
}

bool Subscription::take(const DeliverMail& mail) {
  session->deliveries().deliver(*this, mail, mail.store_key);
  return true;
}

Handled Subscriptions::on_subscribe(const wire::Frame& frame) {
  if (!unprepared_) {
    auto read = std::make_shared<Setup>();
    if (const auto error =
            read_subscribe_request(frame, session_.settings().stomp.topic_exchange, &read->request))
      return session_.skip(*error);
    if (const auto error = check_room(read->request.id)) return session_.refuse(*error);
    adopt_migrated_queue(read->request);
    unprepared_ = std::move(read);
  }
  const ErrorResult refusal = prepare(*unprepared_);
  const SetupPtr setup = std::exchange(unprepared_, nullptr);
  if (refusal) return session_.refuse(*refusal);
  const SubscribeRequest& request = setup->request;
  // Deliveries are cheapest on the loop of their queue.
  const auto existing = session_.client().vhost()->routes->find_queue(setup->queue_name());
  if (existing && session_.move_towards(existing->loop, true)) return Handled::kRepeat;

  const bool declares = request.destination.kind != wire::Destination::Kind::kExistingQueue;
  if ((!declares && request.queue.is_specific) ||
      (!request.needs_binding() && frame.find("x-queue-name"))) {
    log_of(LogArea::kConnection)
        .warn("connection {}: the queue headers of subscription {} have no effect on {}",
              session_.name(), wire::in_quotes(request.id),
              wire::in_quotes(*frame.find("destination")));
  }
  if (!declares) {
    go_on({}, setup, &Subscriptions::consume);
  } else if (existing && !request.needs_binding() &&
             (!request.queue.is_specific ||
              session_.used_queues().find(setup->queue_name()) != UsedQueues::Kind::kUnused)) {
    go_on({}, setup, &Subscriptions::look_for_queue);
  } else {
    go_on({}, setup, &Subscriptions::declare_queue);
  }
  return Handled::kDone;
}

// New subscriptions do not get RabbitMQ's name, because it is the same for all exchanges.
void Subscriptions::adopt_migrated_queue(SubscribeRequest& request) const {
  const auto& routes = session_.client().vhost()->routes;
  if (request.rabbitmq_queue.empty() || !routes->find_queue(request.rabbitmq_queue)) return;
  QueueDeclaration& wanted = request.queue.declaration;
  if (routes->find_queue(wanted.name)) {
    log_of(LogArea::kConnection)
        .warn(
            "connection {}: subscription {} reads queue '{}', and not the queue '{}' from "
            "RabbitMQ; move the messages that you need, and delete the second queue",
            session_.name(), wire::in_quotes(request.id), wanted.name, request.rabbitmq_queue);
    return;
  }
  wanted.name = request.rabbitmq_queue;
  // RabbitMQ turns fewer headers into arguments, so a comparison could refuse an unchanged client.
  wanted.passive = true;
}

wire::MaybeError Subscriptions::check_room(const std::string& name) const {
  if (find(name) != nullptr) {
    return wire::Error{"Duplicated subscription identifier",
                       "This connection has a subscription " + wire::in_quotes(name) + " already."};
  }
  for (const std::uint32_t limit : {session_.settings().stomp.subscriptions_per_client,
                                    session_.settings().limits.consumers_per_channel}) {
    if (limit == 0 || session_.channel().all().size() < limit) continue;
    return wire::Error{"Too many subscriptions",
                       "A connection may have " + std::to_string(limit) +
                           " subscriptions and temporary queues at most."};
  }
  return std::nullopt;
}

// Makes the checks of the later steps in advance, so that a refused frame leaves no queue behind.
ErrorResult Subscriptions::prepare(Setup& setup) const {
  if (auto refusal = session_.client().objects().check_room(Held::kConsumers)) return refusal;
  const SubscribeRequest& request = setup.request;
  const ClientContext& client = session_.client();
  if (auto refusal = client.access().read_queue(setup.queue_name())) return refusal;
  // Only the queue knows its type, and refuses what does not go with that.
  config::ConsumerArguments arguments;
  if (auto error = config::parse_consumer_arguments(
          {client.vhost_name(), setup.queue_name()},
          protocol::FieldTable(request.consumer_arguments), &arguments, config::QueueType::kStream))
    return error;
  if (request.selector) {
    std::string problem;
    auto rule = config::rule::parse(*request.selector, &problem);
    if (!rule) return config::precondition_error("invalid selector: " + problem);
    setup.rule = std::make_shared<config::rule::Expression>(std::move(*rule));
  }
  if (!request.needs_binding()) return std::nullopt;
  exchange::Binding& binding = setup.binding;
  binding.source = request.destination.exchange;
  binding.destination = setup.queue_name();
  binding.routing_key = request.destination.key;
  if (auto refusal = client.access().bind(binding)) return refusal;
  const auto source = client.vhost()->routes->find_exchange(binding.source);
  if (!source) return config::no_exchange_error(binding.source, client.vhost_name());
  const exchange::ExchangeType type =
      client.vhost()->routes->tables().find_exchange(binding.source)->routes_as;
  setup.is_to_router = source->type == exchange::ExchangeType::kRouter;
  // A named queue may have other consumers, so the selector belongs to the consumer there.
  const bool binds_selector = setup.is_to_router || (request.owns_queue && takes_extra_rules(type));
  setup.may_have_old_selectors =
      binds_selector && request.owns_queue && request.queue.declaration.durable;
  if (binds_selector && request.selector) {
    binding.arguments =
        protocol::FieldTableBuilder().string(config::kRuleArgument, *request.selector).take();
  }
  if (!has_topics(source->type)) return std::nullopt;
  setup.is_to_topic = true;
  return client.access().bind_topic(binding.source, binding.routing_key);
}

void Subscriptions::go_on(const ErrorResult& error, const SetupPtr& setup,
                          void (Subscriptions::*step)(const SetupPtr&)) {
  if (!error) return session_.with_permissions([this, setup, step] { (this->*step)(setup); });
  session_.refuse(*error);
}

// The queue may be in the middle of its deletion. A passive declaration waits for the result.
void Subscriptions::look_for_queue(const SetupPtr& setup) {
  QueueDeclaration wanted = setup->request.queue.declaration;
  wanted.passive = true;
  session_.client().declare_queue(wanted, /*with_counts=*/false, [this, setup](const auto& result) {
    if (result.error && result.error->code == protocol::ReplyCode::kNotFound)
      return go_on({}, setup, &Subscriptions::declare_queue);
    go_on(result.error, setup, &Subscriptions::consume);
  });
}

void Subscriptions::declare_queue(const SetupPtr& setup) {
  const auto declared = [this, setup](const ClientContext::DeclaredQueue& result) {
    setup->queue_name() = result.name;
    if (!result.error && !setup->request.needs_binding())
      session_.used_queues().note(result.name, setup->request.queue.declaration.auto_delete);
    go_on(result.error, setup,
          setup->request.needs_binding() ? &Subscriptions::find_old_selectors
                                         : &Subscriptions::consume);
  };
  session_.client().declare_queue(setup->request.queue.declaration, /*with_counts=*/false,
                                  declared);
}

void Subscriptions::find_old_selectors(const SetupPtr& setup) {
  if (!setup->may_have_old_selectors) return bind_queue(setup);
  ErrorResult refusal;
  const auto queue = session_.client().find_readable_queue(setup->queue_name(), &refusal);
  if (!queue) return go_on(refusal, setup, &Subscriptions::bind_queue);
  session_.client().list_bindings(*queue, [this, setup](const auto& bindings) {
    const exchange::Binding& wanted = setup->binding;
    for (const exchange::Binding& one : bindings) {
      if (one.source == wanted.source && one.routing_key == wanted.routing_key && one != wanted)
        setup->old_selectors.push_back(one);
    }
    const bool is_conversion = !setup->is_to_router && setup->old_selectors.size() == 1 &&
                               setup->old_selectors[0].arguments.empty();
    if (!is_conversion) return go_on({}, setup, &Subscriptions::bind_queue);
    // Until the conversion, the consumer alone applies the selector.
    session_.client().check_rule_format([this, setup](bool is_allowed) {
      go_on({}, setup, is_allowed ? &Subscriptions::bind_queue : &Subscriptions::consume);
    });
  });
}

void Subscriptions::bind_queue(const SetupPtr& setup) {
  session_.client().change_binding(setup->binding, /*add=*/true, [this, setup](const auto& error) {
    go_on(error, setup, &Subscriptions::unbind_old_selectors);
  });
}

// The new binding exists already, so no message is missed and an auto-delete exchange stays.
void Subscriptions::unbind_old_selectors(const SetupPtr& setup) {
  if (setup->old_selectors.empty()) return consume(setup);
  const auto unbound = [this, setup](const ErrorResult& error) {
    setup->old_selectors.pop_back();
    go_on(error, setup, &Subscriptions::unbind_old_selectors);
  };
  session_.client().change_binding(setup->old_selectors.back(), /*add=*/false, unbound);
}

void Subscriptions::consume(const SetupPtr& setup) {
  ErrorResult refusal;
  const auto readable = session_.client().find_readable_queue(setup->queue_name(), &refusal);
  // The permission may have been withdrawn since the queue was bound.
  if (readable && setup->is_to_topic)
    refusal =
        session_.client().access().bind_topic(setup->binding.source, setup->binding.routing_key);
  if (!readable || refusal) {
    session_.refuse(*refusal);
    return;
  }
  const SubscribeRequest& request = setup->request;
  auto added = std::make_unique<Subscription>();
  added->session = &session_;
  added->name = request.id;
  added->destination = setup->is_temporary ? request.id : request.destination_header;
  added->selector = request.selector;
  added->has_id = request.has_id;
  added->has_binding = request.needs_binding();
  added->ack = request.ack;
  // A durable queue may have messages from before its binding got this selector.
  if (request.owns_queue && (setup->binding.arguments.empty() || setup->may_have_old_selectors))
    added->filter = setup->rule;
  if (setup->rule) warn_of_properties(*setup->rule, session_.name());
  // RabbitMQ's consumer tags. A stream stores the offset of its consumer under this name.
  added->tag = (request.has_id ? "T_" : "Q_") + request.id;
  added->terms = {.no_ack = request.ack == AckMode::kAuto, .prefetch = request.prefetch};
  added->arguments = request.consumer_arguments;
  if (setup->is_to_topic) added->topic = std::make_shared<exchange::Binding>(setup->binding);
  session_.channel().start(*readable, std::move(added), [this, setup](const ErrorResult& error) {
    if (error) {
      session_.refuse(*error);
    } else if (!setup->is_temporary) {
      session_.complete();
    }
  });
}

Handled Subscriptions::add_temporary(std::string_view reply_to) {
  const auto setup = std::make_shared<Setup>();
  setup->is_temporary = true;
  setup->request.id = reply_to;
  auto error = wire::check_name("reply-to", reply_to, wire::kIdBytesMax);
  if (!error) error = check_room(setup->request.id);
  if (error) return session_.refuse(*error);
  setup->request.queue.declaration.exclusive = true;
  setup->request.queue.declaration.auto_delete = true;
  go_on({}, setup, &Subscriptions::declare_queue);
  return Handled::kRepeat;
}

Handled Subscriptions::on_unsubscribe(const wire::Frame& frame) {
  const auto name = frame.find("id") ? frame.find("id") : frame.find("destination");
  if (!name) return session_.skip(wire::missing_header("Missing destination or id", "id"));
  Subscription* leaving = find(*name);
  if (leaving == nullptr) {
    return session_.skip(
        wire::Error{"No subscription found",
                    "This connection has no subscription " + wire::in_quotes(*name) + "."});
  }
  bool durable = false;
  if (const auto error = read_durable_flag(frame, &durable)) return session_.skip(*error);
  leaving->is_leaving = true;
  session_.transactions().detach_settlements(leaving->key);
  session_.channel().cancel(
      *leaving, [this, key = leaving->key, queue = leaving->queue, queue_name = leaving->queue_name,
                 deletes = durable && leaving->has_binding] {
        session_.transactions().requeue_unsettled(key);
        if (deletes)
          return session_.with_permissions([this, queue_name] { delete_queue(queue_name); });
        session_.deliveries().complete_after(queue);
      });
  return Handled::kDone;
}

void Subscriptions::delete_queue(const std::string& name) {
  DeleteQueue wanted;
  wanted.name = name;
  session_.client().delete_queue(wanted, [this](const QueueDeleted& result) {
    if (result.error) {
      session_.refuse(*result.error);
    } else {
      session_.complete();
    }
  });
}

void Subscriptions::on_cancelled(ConsumerKey key) {
  const Subscription* cancelled = find(key);
  if (cancelled == nullptr || cancelled->is_leaving) return;
  const std::string name = cancelled->name;
  session_.close_with(
      {"Server cancelled subscription",
       "The broker has cancelled subscription " + wire::in_quotes(name) +
           ". The usual reasons are that queue " + wire::in_quotes(cancelled->queue_name) +
           " was deleted, or that the user may no longer read it or its topic."},
      {"subscription", name});
}

Subscription* Subscriptions::find(ConsumerKey key) const {
  return static_cast<Subscription*>(session_.channel().find(key));
}

Subscription* Subscriptions::find(std::string_view name) const {
  ClientConsumer* found = session_.channel().find("T_" + std::string(name));
  if (found == nullptr) found = session_.channel().find("Q_" + std::string(name));
  return static_cast<Subscription*>(found);
}

}  // namespace leveret::server::stomp
