#include "server/frontends/amqp10/terminus_resolver.h"

#include <cstddef>
#include <fmt/format.h>
#include <utility>

#include "protocol/utf8.h"
#include "server/core/auth/auth_service.h"
#include "server/core/clients/consume/topic_subscription.h"
#include "server/frontends/amqp10/errors.h"

namespace leveret::server::amqp10 {

void release_queue(Connection& connection, const OwnedQueue& queue, bool closed,
                   Callback<ErrorResult> then) {
  if (queue.name.empty() || (queue.is_durable && !closed)) return then(std::nullopt);
  if (queue.is_durable) {
    return connection.with_permissions(
        [&connection, name = queue.name, then] { delete_subscription(connection, name, then); });
  }
  delete_temporary_queue(connection, queue.name, /*if_unused=*/queue.is_shared,
                         [then] { then(std::nullopt); });
}

std::optional<protocol::amqp10::Address> parse_node_address(std::string_view text, bool is_topic) {
  using Kind = protocol::amqp10::Address::Kind;
  auto address = protocol::amqp10::parse_address(text);
  if (address && address->kind == Kind::kBareName && is_topic) {
    address->kind = Kind::kExchange;
    address->exchange = protocol::amqp10::kTopicExchange;
  }
  return address;
}

bool has_topic_capability(const protocol::amqp10::Value& capabilities) {
  return capabilities.contains("topic") || capabilities.contains("temporary-topic");
}

protocol::AmqpError bad_address_error(std::string_view text, std::string_view expected) {
  constexpr std::size_t kShownMax = 255;
  return make_error(protocol::ReplyCode::kSyntaxError,
                    fmt::format("bad address '{}': expected {}",
                                text.substr(0, protocol::utf8_cut(text, kShownMax)), expected));
}

TerminusResolver::TerminusResolver(Connection& connection, const protocol::amqp10::Attach& attach)
    : connection_(connection) {
  protocol::amqp10::Writer writer(encoded_attach_);
  encode(writer, attach);
}

void TerminusResolver::run() {
  if (!decode(protocol::amqp10::Value::of(encoded_attach_), &attach_))
    return fail(make_error(protocol::ReplyCode::kSyntaxError, "the attach is invalid"));
  before([this] { start(); })(std::nullopt);
}

Callback<ErrorResult> TerminusResolver::before(Step step) {
  return [self = shared_from_this(), step = std::move(step)](const ErrorResult& error) {
    if (error) return self->fail(*error);
    self->connection_.with_permissions(
        [self, step] { step(); },
        [self] {
          self->fail(make_error(protocol::ReplyCode::kInternalError, kAuthUnavailableText));
        });
  };
}

void TerminusResolver::fail(const protocol::AmqpError& error) {
  release_queue(
      connection_, owned_, /*closed=*/false,
      [self = shared_from_this(), error](const ErrorResult&) { self->answer_error(error); });
}

void TerminusResolver::declare(const QueueDeclaration& wanted, Step next) {
  const auto declared =
      [this, wanted, go_on = before(std::move(next))](const ClientContext::DeclaredQueue& result) {
        ErrorResult error = result.error;
        if (error && error->text.find("': queue limit in vhost '") != std::string::npos)
          error = make_error(protocol::ReplyCode::kResourceError, to_error(*error).description);
        if (error) return go_on(error);
        queue_ = result.name;
        if (wanted.exclusive || wanted.auto_delete)
          owned_ = {.name = queue_, .is_shared = !wanted.exclusive};
        go_on(std::nullopt);
      };
  client().declare_queue(wanted, /*with_counts=*/false, declared);
}

void TerminusResolver::declare_if_missing(bool durable, const protocol::amqp10::Value& capabilities,
                                          Step next) {
  // A temporary queue that has been deleted must not come back.
  if (client().vhost()->routes->find_queue(queue_) || capabilities.contains("temporary-queue"))
    return next();
  QueueDeclaration wanted;
  wanted.name = queue_;
  wanted.durable = durable || capabilities.contains("queue");
  declare(wanted, std::move(next));
}

void TerminusResolver::declare_temporary(std::string name, Step next) {
  QueueDeclaration wanted;
  wanted.name = std::move(name);
  wanted.exclusive = true;
  declare(wanted, std::move(next));
}

protocol::amqp10::Value TerminusResolver::dynamic_node_properties() {
  static const std::string kEncoded = [] {
    std::string encoded;
    protocol::amqp10::Writer writer(encoded);
    const auto map = writer.begin_map();
    writer.symbol("lifetime-policy");
    writer.end(writer.begin_fields(protocol::amqp10::Descriptor::kDeleteOnClose));
    writer.symbol("supported-dist-modes").symbols({"move"}).end(map);
    return encoded;
  }();
  return protocol::amqp10::Value::of(kEncoded);
}

}  // namespace leveret::server::amqp10
