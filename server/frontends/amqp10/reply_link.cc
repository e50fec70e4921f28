#include "server/frontends/amqp10/reply_link.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/amqp10/address.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/core/queues/discards/discards.h"
#include "server/frontends/amqp10/message_encoding.h"
#include "server/frontends/amqp10/session.h"

namespace leveret::server::amqp10 {
namespace {

constexpr std::string_view kVolatileQueueCapability = "rabbitmq:volatile-queue";

class DirectReplyLink final : public OutgoingLink {
 public:
  DirectReplyLink(Session& session, const wire::Attach& attach) : OutgoingLink(session, attach) {}

  // The address names the connection's loop.
  bool is_quiet() const override { return !is_attached(); }
  std::string_view reply_name() const override { return reply_name_; }

  void describe(Amqp10Details::Session* details) const override {
    OutgoingLink::describe(details);
    details->outgoing.back().queue = reply_name_;
  }

  // As in RabbitMQ, a reply is not kept until there is credit.
  bool on_direct_reply(const queue::MessageRef& message) override {
    if (!is_attached() || credit() == 0) return false;
    const auto pieces = encode_for(*this, *message);
    if (pieces) send({.pieces = *pieces, .owner = &message});
    return pieces.has_value();
  }

  void on_unsent(std::uint64_t /*tag*/) override {
    if (const VhostView* vhost = client().vhost()) discard(*vhost, "", kConsumerHasLeft);
  }

 private:
  void start() override {
    if (request().snd_settle_mode == wire::SenderSettleMode::kUnsettled) {
      return fail(Error{condition::kNotImplemented,
                        "a volatile queue cannot redeliver; use the sender settle mode 'settled'"});
    }
    reply_name_ = direct_reply_name(session().consumers().address());
    const std::string address = wire::queue_address(reply_name_);
    std::string capabilities;
    wire::Writer(capabilities).symbols({kVolatileQueueCapability});
    wire::Attach attach = answer();
    attach.source = wire::Source{.address = address,
                                 .expiry_policy = "link-detach",
                                 .dynamic = true,
                                 .distribution_mode = "move",
                                 .capabilities = wire::Value::of(capabilities)};
    accept(attach);
  }

  void on_flow(const wire::Flow& flow) override {
    if (drains()) advance(credit());
    if (drains() || flow.echo) send_flow(0);
  }

  std::string reply_name_;
};

}  // namespace

std::shared_ptr<Link> make_reply_link(Session& session, const wire::Attach& attach) {
  if (!attach.source || !attach.source->dynamic ||
      !attach.source->capabilities.contains(kVolatileQueueCapability))
    return nullptr;
  return std::make_shared<DirectReplyLink>(session, attach);
}

}  // namespace leveret::server::amqp10
