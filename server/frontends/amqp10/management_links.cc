#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/core/counters/client_memory.h"
#include "server/frontends/amqp10/link_kinds.h"
#include "server/frontends/amqp10/management_node.h"
#include "server/frontends/amqp10/session.h"
#include "server/runtime/process/log_area.h"

// A client attaches two links of the same name to the management node, in one session. One carries
// the requests, and the other the replies.
namespace leveret::server::amqp10 {
namespace {

constexpr std::string_view kManagementAddress = "/management";
// For the replies that wait for credit, on all links of a connection.
constexpr std::uint64_t kManagementBacklogBytesMax = 1024 * 1024;

wire::Attach as_paired(wire::Attach attach) {
  static const std::string properties = [] {
    std::string bytes;
    wire::Writer writer(bytes);
    const auto map = writer.begin_map();
    writer.symbol("paired").boolean(true).end(map);
    return bytes;
  }();
  attach.properties = wire::Value::of(properties);
  return attach;
}

class ManagementReplyLink final : public OutgoingLink {
 public:
  ManagementReplyLink(Session& session, const wire::Attach& attach)
      : OutgoingLink(session, attach), backlog_(backlog_of(session.connection())) {}
  ~ManagementReplyLink() override { drop_replies(); }

  bool has_room() const { return credit() > 0 || backlog_->bytes() < kManagementBacklogBytesMax; }

  void reply(std::string message) {
    if (max_message_size() != 0 && message.size() > max_message_size())
      return fail(
          Error{condition::kMessageSizeExceeded, "a reply exceeds the link's max-message-size"});
    backlog_->set(backlog_->bytes() + message.size());
    replies_.push_back(std::move(message));
    send_replies();
  }

 private:
  static std::shared_ptr<OutputShare> backlog_of(const Amqp10Connection& connection) {
    for (const auto& [channel, session] : connection.sessions()) {
      for (const auto& [handle, link] : session->links()) {
        if (const auto* other = dynamic_cast<const ManagementReplyLink*>(link.get()))
          return other->backlog_;
      }
    }
    return std::make_shared<OutputShare>();
  }

  void start() override {
    wire::Attach attach = as_paired(answer());
    attach.snd_settle_mode = wire::SenderSettleMode::kSettled;
    // An answer lists only the filters that are in effect.
    attach.source->filter = {};
    accept(attach);
  }

  void release(Ending /*ending*/, const std::function<void()>& done) override {
    drop_replies();
    done();
  }

  void on_flow(const wire::Flow& flow) override {
    send_replies();
    if (flow.drain) advance(credit());
    if (flow.drain || flow.echo) send_flow(static_cast<std::uint32_t>(replies_.size()));
  }

  void send_replies() {
    while (is_attached() && credit() > 0 && !replies_.empty()) {
      const std::string message = take_reply();
      const std::string_view pieces[] = {message};
      send({.pieces = pieces});
    }
  }

  std::string take_reply() {
    std::string message = std::move(replies_.front());
    replies_.pop_front();
    backlog_->set(backlog_->bytes() - message.size());
    return message;
  }

  void drop_replies() {
    while (!replies_.empty()) take_reply();
  }

  const std::shared_ptr<OutputShare> backlog_;
  std::list<std::string> replies_;
};

class ManagementRequestLink final : public IncomingLink {
 public:
  // A request may be as large as a method of 0-9-1, and always has room for the largest token.
  ManagementRequestLink(Session& session, const wire::Attach& attach)
      : IncomingLink(session, attach,
                     std::max(protocol::kFrameMaxDefault,
                              request_frame_max(session.connection().settings().limits))) {}

 private:
  void start() override { accept(as_paired(answer())); }

  void on_message(const IncomingDelivery& delivery) override {
    const ManagementReplyLink* replies = find_reply_link();
    if (replies == nullptr)
      return fail(
          Error{condition::kPreconditionFailed,
                "a management request needs a receiving link of the same name in its session"});
    if (!replies->has_room())
      return fail(Error{condition::kResourceLimitExceeded,
                        "too many management replies are waiting for link credit"});
    wire::Sections message;
    if (const auto error = wire::parse_sections(delivery.payload, &message))
      return fail(Error{condition::kDecodeError, std::string(*error)});
    settle(delivery, {wire::DeliveryState::Kind::kAccepted});

    const auto then = std::bind_front(&ManagementRequestLink::reply, this,
                                      std::string(message.properties.message_id.encoded()));
    ManagementRequest wanted;
    if (const auto problem = read_management_request(message, &wanted))
      return then(ManagementReply::failure(ManagementReply::kBadRequest, *problem));
    run_management_request(session(), std::move(wanted), then);
  }

  void reply(const std::string& request_id, const ManagementReply& result) const {
    // The Go and Python clients show only the status. Asking for a missing queue is routine.
    if (result.status >= ManagementReply::kBadRequest &&
        result.status != ManagementReply::kNotFound) {
      log_of(LogArea::kConnection)
          .warn("connection {} ({}): management request failed: {}", connection().name(),
                client().user(), wire::Value::of(result.body).payload());
    }
    if (ManagementReplyLink* replies = find_reply_link()) replies->reply(result.encode(request_id));
  }

  ManagementReplyLink* find_reply_link() const {
    for (const auto& [handle, link] : session().links()) {
      if (!link->is_attached() || link->name() != name()) continue;
      if (auto* replies = dynamic_cast<ManagementReplyLink*>(link.get())) return replies;
    }
    return nullptr;
  }
};

}  // namespace

std::shared_ptr<Link> make_management_link(Session& session, const wire::Attach& attach) {
  if (attach.role == wire::Role::kSender) {
    if (attach.target && attach.target->address == kManagementAddress)
      return std::make_shared<ManagementRequestLink>(session, attach);
  } else if (attach.source && attach.source->address == kManagementAddress) {
    return std::make_shared<ManagementReplyLink>(session, attach);
  }
  return nullptr;
}

}  // namespace leveret::server::amqp10
