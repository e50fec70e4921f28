#include "server/frontends/amqp10/management_node.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/core/clients/access/authentication.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/frontends/amqp10/session.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::amqp10 {
namespace {

// One request. The callbacks that it waits for own it.
class ManagementCall : public std::enable_shared_from_this<ManagementCall> {
 public:
  ManagementCall(Session& session, ManagementRequest request, Callback<ManagementReply> then)
      : session_(session), request_(std::move(request)), then_(std::move(then)) {}

  void start() { connection().with_permissions(step(&ManagementCall::dispatch)); }

 private:
  using Operation = ManagementRequest::Operation;

  Amqp10Connection& connection() const { return session_.connection(); }
  ClientContext& client() const { return connection().client(); }

  template <typename... Arguments>
  std::function<void(Arguments...)> step(void (ManagementCall::*function)(Arguments...)) {
    return std::bind_front(function, shared_from_this());
  }

  void dispatch() {
    switch (request_.operation) {
      case Operation::kGetQueue:
      case Operation::kDeclareQueue:
        return declare_queue();
      case Operation::kDeleteQueue:
        return delete_queue();
      case Operation::kPurgeQueue:
        return client().purge_queue(request_.name, /*keep=*/true, step(&ManagementCall::on_purged));
      case Operation::kDeclareExchange:
        return declare_exchange();
      case Operation::kDeleteExchange:
        return client().delete_exchange(request_.name, /*if_unused=*/false,
                                        step(&ManagementCall::on_done));
      case Operation::kBind:
        return change_binding();
      case Operation::kFindBindings:
        return find_bindings();
      case Operation::kUnbind:
        return request_.digest.empty() ? change_binding() : find_bindings();
      case Operation::kRenewToken:
        return renew_token();
    }
  }

  void declare_queue() {
    QueueDeclaration wanted;
    wanted.name = request_.name;
    wanted.passive = wanted.ignores_owner = request_.operation == Operation::kGetQueue;
    wanted.durable = wanted.declared_durable = request_.durable;
    wanted.exclusive = request_.exclusive;
    wanted.auto_delete = request_.auto_delete;
    wanted.arguments = request_.arguments;
    wanted.names_type = true;
    // The client layer accepts these two cases, because clients of 0-9-1 rely on them.
    if (!wanted.passive && has_reserved_name()) return refuse_reserved_name("queue");
    if (wanted.name == kReplyTo) return report_missing_queue();
    client().declare_queue(std::move(wanted), /*with_counts=*/true,
                           step(&ManagementCall::on_declared));
  }

  void on_declared(const ClientContext::DeclaredQueue& queue) {
    if (queue.error) return refuse(*queue.error);
    then_(
        ManagementReply::of_queue(queue, client().vhost_name(), connection().settings().node_name));
  }

  void delete_queue() {
    DeleteQueue wanted;
    wanted.name = request_.name;
    client().delete_queue(std::move(wanted), step(&ManagementCall::on_deleted));
  }

  void on_deleted(const QueueDeleted& deleted) { on_purged({deleted.error, deleted.ready}); }

  void on_purged(const ClientContext::Purged& purged) {
    if (purged.error) return refuse(*purged.error);
    then_(ManagementReply::of_message_count(purged.count));
  }

  void declare_exchange() {
    ExchangeDeclaration wanted;
    wanted.name = request_.name;
    wanted.type = request_.exchange_type;
    wanted.durable = request_.durable;
    wanted.auto_delete = request_.auto_delete;
    wanted.internal = request_.internal;
    wanted.arguments = request_.arguments;
    client().declare_exchange(std::move(wanted), step(&ManagementCall::on_done));
  }

  void change_binding() {
    client().change_binding(request_.binding, request_.operation == Operation::kBind,
                            step(&ManagementCall::on_done));
  }

  void find_bindings() {
    client().find_bindings(request_.binding, step(&ManagementCall::on_found));
  }

  void on_found(const ClientContext::FoundBindings& found) {
    if (found.error) return refuse(*found.error);
    if (request_.operation == Operation::kFindBindings)
      return then_(ManagementReply::of_bindings(found.bindings));
    const auto binding = std::ranges::find(found.bindings, request_.digest, arguments_digest);
    if (binding == found.bindings.end()) return then_({});
    request_.binding.arguments = binding->arguments;
    connection().with_permissions(step(&ManagementCall::change_binding));
  }

  // As with update-secret in 0-9-1, a login by password stays valid whatever the new secret is.
  void renew_token() {
    if (client().identity().source != Identity::Source::kToken) return on_token_checked(true);
    replace_token(connection(), request_.token, step(&ManagementCall::on_token_checked));
  }

  void on_token_checked(bool accepted) {
    if (!accepted)
      return connection().fail({condition::kUnauthorizedAccess, "the new token was refused"});
    log_of(LogArea::kConnection)
        .info("connection {} ({}): secret updated", connection().name(), client().user());
    then_({});
    connection().with_permissions([&open = connection()] { open.check_access_of_links(); });
  }

  void on_done(const ErrorResult& error) { error ? refuse(*error) : then_({}); }

  // RabbitMQ's statuses are finer than the codes of 0-9-1, so some depend on the error's text.
  void refuse(const protocol::AmqpError& cause) {
    const Error error = to_error(cause);
    const std::string& text = error.description;
    const Operation operation = request_.operation;
    switch (cause.code) {
      case protocol::ReplyCode::kAccessRefused:
        if (text.starts_with("access to ")) return session_.fail(error);
        if (has_reserved_name() &&
            (operation == Operation::kDeclareExchange || operation == Operation::kDeleteExchange))
          return refuse_reserved_name("exchange");
        return fail(ManagementReply::kForbidden, text);
      case protocol::ReplyCode::kNotFound:
        if (operation == Operation::kGetQueue) return report_missing_queue();
        if (operation == Operation::kPurgeQueue) return fail(ManagementReply::kNotFound, text);
        break;
      case protocol::ReplyCode::kPreconditionFailed:
        if (text.starts_with("cannot declare queue "))
          return fail(ManagementReply::kForbidden, text);
        if (text.starts_with("inequivalent arg ") ||
            (operation == Operation::kDeclareQueue && text.starts_with("invalid arg ")))
          return fail(ManagementReply::kConflict, text);
        break;
      case protocol::ReplyCode::kResourceError:
      case protocol::ReplyCode::kInternalError:
        return fail(ManagementReply::kUnavailable, text);
      default:
        break;
    }
    fail(ManagementReply::kBadRequest, text);
  }

  bool has_reserved_name() const { return request_.name.starts_with("amq."); }

  std::string object_text(const std::string& kind) const {
    return kind + " '" + request_.name + "' in vhost '" + client().vhost_name() + "'";
  }

  void refuse_reserved_name(const std::string& kind) {
    fail(ManagementReply::kForbidden, object_text(kind) + " starts with reserved prefix 'amq.'");
  }

  void report_missing_queue() {
    fail(ManagementReply::kNotFound, object_text("queue") + " not found");
  }

  void fail(ManagementReply::Status status, std::string_view explanation) {
    then_(ManagementReply::failure(status, explanation));
  }

  Session& session_;
  ManagementRequest request_;
  const Callback<ManagementReply> then_;
};

}  // namespace

void run_management_request(Session& session, ManagementRequest request,
                            Callback<ManagementReply> then) {
  std::make_shared<ManagementCall>(session, std::move(request), std::move(then))->start();
}

}  // namespace leveret::server::amqp10
