#include "server/core/clients/request_connection.h"

#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/paging.h"

namespace leveret::server {

RequestConnection::RequestConnection(Loop& loop, ConnectionId id, Peer peer, const Identity& user,
                                     OnClosed on_closed)
    : Connection(loop, id, ConnectionKind::kRequest),
      peer_(std::move(peer)),
      on_closed_(std::move(on_closed)) {
  client().set_identity(user);
}

void RequestConnection::run(const std::function<void()>& operation) {
  loop_->assert_home();
  try {
    operation();
  } catch (const PermissionUnknown& unknown) {
    ask_auth_service(
        unknown, [this, operation] { run(operation); },
        [this] {
          interrupt(
              protocol::make_error(protocol::ReplyCode::kResourceError, kAuthUnavailableText));
        });
  }
}

void RequestConnection::publish(ClientContext::PublishRequest request,
                                Callback<ClientContext::PublishResult> then) {
  loop_->assert_home();
  on_confirmed_ = [this, exchange = request.exchange, then = std::move(then)](const auto& result) {
    if (!result.error && !result.refused) {
      Counts counts;
      counts[Count::kConfirm] = 1;
      connections_of(*loop_).counters().add_published(client().vhost_name(), exchange, counts,
                                                      /*for_confirm=*/true);
    }
    then(result);
  };
  throttled_publish_ = std::move(request);
  go_on();
}

void RequestConnection::go_on() {
  if (!throttled_publish_ || !is_open()) return;
  if (client().throttle().admit_message() != PublishThrottle::Verdict::kPass) return;
  const auto request =
      std::make_shared<const ClientContext::PublishRequest>(*std::exchange(throttled_publish_, {}));
  run([this, request] {
    client().publish(*request, /*seq=*/1, [this, request](const auto& result) {
      publish_result_ = result;
      answer_publish_if_settled();
    });
  });
}

void RequestConnection::on_published(const PublishedMail& mail) {
  loop_->assert_home();
  if (mail.publish_seq == 0 || publish_result_.outcomes == 0) return;
  publish_result_.refused |= !mail.accepted;
  --publish_result_.outcomes;
  answer_publish_if_settled();
}

void RequestConnection::answer_publish_if_settled() {
  if (publish_result_.outcomes == 0) std::exchange(on_confirmed_, nullptr)(publish_result_);
}

void RequestConnection::on_alarm_changed() {
  loop_->assert_home();
  client().throttle().set_alarm(!connections_of(*loop_).alarm().empty());
  if (throttled_publish_) go_on_later();
}

void RequestConnection::get(const std::string& queue, Callback<ClientContext::GetResult> then) {
  loop_->assert_home();
  ErrorResult error;
  const auto readable = client().find_readable_queue(queue, &error);
  if (!readable) return then({error});
  // The queue was deleted and declared again, and the messages of the old one are gone.
  if (std::exchange(queue_, readable->id()) != readable->id()) unacked_.clear();
  if (paging_of(*loop_).holds_deliveries() &&
      unacked_.size() * last_message_bytes_ >= kUnackedAlways) {
    return then({});
  }
  client().get(*readable, /*no_ack=*/false, /*frame_max=*/UINT32_MAX, /*channel=*/0,
               [this, then = std::move(then)](const ClientContext::GetResult& result) {
                 if (!result.got) return then(result);
                 unacked_.push_back(result.got->seq);
                 last_message_bytes_ = queue::memory_of(*result.got->message);
                 // After a crash, a stored message that anybody has seen must count as redelivered.
                 TurnJournal& journal = journal_of(*loop_);
                 if (!result.got->appended || journal.write()) return then(result);
                 journal.when_written([then, result](Loop&) { then(result); });
               });
}

void RequestConnection::settle(SettleMail::Kind kind) {
  loop_->assert_home();
  if (unacked_.empty()) return;
  settled_on_.insert(queue_.loop);
  loop_->tell(queue_.loop, SettleMail{kind, queue_, std::exchange(unacked_, {})});
}

void RequestConnection::release_messages(LoopSet* loops) {
  settle(is_interrupted() ? SettleMail::Kind::kRelease : SettleMail::Kind::kRequeue);
  loops->merge(settled_on_);
}

void RequestConnection::close(const std::function<void()>& then) {
  loop_->assert_home();
  close_gracefully([this, then] {
    enter_phase(Phase::kClosed);
    finish();
    then();
  });
}

void RequestConnection::abort() {
  loop_->assert_home();
  if (!has_ended()) finish();
}

void RequestConnection::close_by_server(const protocol::AmqpError& error) {
  loop_->assert_home();
  if (phase() > Phase::kOpen) return;
  finish();
  on_closed_(error);
}

}  // namespace leveret::server
