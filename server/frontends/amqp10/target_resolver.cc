#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "config/model/refusals.h"
#include "protocol/utf8.h"
#include "server/core/clients/names.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/frontends/amqp10/termini.h"
#include "server/frontends/amqp10/terminus_resolver.h"

namespace leveret::server::amqp10 {
namespace {

constexpr std::string_view kTargetForms = "/queues/NAME, /exchanges/NAME or /exchanges/NAME/KEY";

class TargetResolver final : public TerminusResolver {
 public:
  TargetResolver(Connection& connection, const protocol::amqp10::Attach& attach,
                 Callback<ResolvedTarget> then)
      : TerminusResolver(connection, attach), then_(std::move(then)) {}

 private:
  using Address = protocol::amqp10::Address;
  using Kind = ResolvedTarget::Kind;

  const protocol::amqp10::Target& target() const { return *attach_.target; }
  bool is_topic() const { return has_topic_capability(target().capabilities); }

  void start() override {
    if (!attach_.target)
      return fail(make_error(protocol::ReplyCode::kSyntaxError, "a sending link needs a target"));
    const std::string_view text = target().address.value_or("");
    if (target().dynamic) {
      if (!text.empty()) return fail(bad_address_error(text, "none for a dynamic target"));
      return is_topic() ? make_topic() : make_queue();
    }
    if (text.empty()) return finish(Kind::kAnonymous, {});
    const auto address = parse_node_address(text, is_topic());
    if (!address) return fail(bad_address_error(text, kTargetForms));
    if (const auto refusal = check_exchange(address->exchange)) return fail(*refusal);
    if (address->names_queue()) return find_queue(*address);
    finish(address->kind == Address::Kind::kExchange ? Kind::kExchange : Kind::kBySubject,
           {address->exchange, address->key, is_topic()});
  }

  ErrorResult check_exchange(const std::string& name) const {
    if (auto refusal = client().access().publish(name)) return refusal;
    const auto found = client().vhost()->routes->find_exchange(name);
    if (!found) return config::no_exchange_error(name, client().vhost_name());
    if (!found->internal) return std::nullopt;
    return make_error(protocol::ReplyCode::kAccessRefused, "cannot publish to internal exchange '" +
                                                               name + "' in vhost '" +
                                                               client().vhost_name() + "'");
  }

  // A temporary topic is only a routing key that nobody else has.
  void make_topic() {
    const std::string topics(protocol::amqp10::kTopicExchange);
    if (const auto refusal = check_exchange(topics)) return fail(*refusal);
    const std::string key = random_name("temporary-topic.");
    chosen_address_ = protocol::amqp10::exchange_address(topics, key);
    finish(Kind::kExchange, {topics, key, /*accepts_unroutable=*/true});
  }

  void make_queue() {
    if (const auto refusal = check_exchange("")) return fail(*refusal);
    declare_temporary("", [this] {
      chosen_address_ = protocol::amqp10::queue_address(queue_);
      use_queue();
    });
  }

  void find_queue(const Address& address) {
    queue_ = address.key;
    if (queue_.starts_with(kReplyTo)) {
      QueueDeclaration requester;
      requester.name = queue_;
      requester.passive = true;
      return declare(requester, [this] { finish(Kind::kExchange, {"", queue_}); });
    }
    if (address.kind == Address::Kind::kQueue) return use_queue();
    declare_if_missing(target().durable != 0, target().capabilities, [this] { use_queue(); });
  }

  void use_queue() {
    if (!client().vhost()->routes->find_queue(queue_))
      return fail(config::no_queue_error(queue_, client().vhost_name()));
    finish(Kind::kQueue, {"", queue_});
  }

  void finish(Kind kind, MessageRoute route) {
    ResolvedTarget result{std::nullopt, kind, std::move(route), owned_, target()};
    if (target().dynamic) describe_temporary(&result.answer);
    then_(result);
  }

  void answer_error(const protocol::AmqpError& error) override { then_({error}); }

  const Callback<ResolvedTarget> then_;
};

// Qpid JMS marks each message with the kind of its destination.
enum class JmsDestination : std::int64_t {
  kNone = -1,
  kQueue,
  kTopic,
  kTemporaryQueue,
  kTemporaryTopic
};

}  // namespace

void resolve_target(Connection& connection, const protocol::amqp10::Attach& attach,
                    Callback<ResolvedTarget> then) {
  std::make_shared<TargetResolver>(connection, attach, std::move(then))->run();
}

void declare_jms_queue(Connection& connection, std::string_view address,
                       Callback<ErrorResult> then) {
  resolve_target(connection, {.target = protocol::amqp10::Target{.address = address, .durable = 1}},
                 [then = std::move(then)](const ResolvedTarget& target) { then(target.error); });
}

ErrorResult find_message_route(std::optional<std::string_view> to, std::string_view subject,
                               const protocol::amqp10::Value& annotations, MessageRoute* route) {
  // The beginnings of these errors are RabbitMQ's.
  if (!to) return config::precondition_error("anonymous terminus requires 'to' address to be set");
  const JmsDestination jms{annotations.get("x-opt-jms-dest").integer().value_or(-1)};
  const bool is_topic = jms == JmsDestination::kTopic || jms == JmsDestination::kTemporaryTopic;
  auto address = parse_node_address(*to, is_topic);
  if (!address) {
    const std::string shown(protocol::valid_utf8(*to) ? to->substr(0, protocol::utf8_cut(*to, 255))
                                                      : "?");
    return config::precondition_error("bad 'to' address string: " + shown);
  }
  if (address->kind == protocol::amqp10::Address::Kind::kBySubject) {
    if (subject.size() > UINT8_MAX)
      return config::precondition_error("a subject that is a routing key has 255 bytes at most");
    address->key = subject;
  }
  *route = {
      std::move(address->exchange), std::move(address->key), is_topic && !address->names_queue(),
      jms == JmsDestination::kQueue && address->kind == protocol::amqp10::Address::Kind::kBareName};
  return std::nullopt;
}

}  // namespace leveret::server::amqp10
