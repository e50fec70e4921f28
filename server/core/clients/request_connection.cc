#include "server/core/clients/request_connection.h"

#include <utility>

#include "server/core/durability/turn_journal.h"

namespace leveret::server {

RequestConnection::RequestConnection(Loop& loop, ConnectionId id, Peer peer, const Identity& user,
                                     OnClosed on_closed)
    : Connection(loop, id, ConnectionKind::kRequest),
      peer_(std::move(peer)),
      on_closed_(std::move(on_closed)) {
  client().set_identity(user);
  incoming_.set_confirming(true);
}

void RequestConnection::run(const std::function<void()>& operation) {
  loop_->assert_home();
  with_permissions(operation, [this] {
    interrupt(protocol::make_error(protocol::ReplyCode::kResourceError, kAuthUnavailableText));
  });
}

void RequestConnection::publish(PublishRequest request, Callback<PublishResult> then) {
  loop_->assert_home();
  on_confirmed_ = std::move(then);
  throttled_publish_ = std::move(request);
  go_on();
}

void RequestConnection::go_on() {
  if (!throttled_publish_ || !is_open()) return;
  if (client().throttle().admit_message() != PublishThrottle::Verdict::kPass) return;
  const auto request =
      std::make_shared<const PublishRequest>(*std::exchange(throttled_publish_, {}));
  run([this, request] { submit(*request); });
}

void RequestConnection::submit(const PublishRequest& request) {
  incoming_.begin(request.exchange, request.routing_key, request.mandatory);
  queue::Message::Parts parts;
  if (auto error = incoming_.check(request.properties, request.body.size(), "", &parts))
    return on_confirmed_({error});
  submit_checked(queue::Message::create(parts, request.body));
}

void RequestConnection::submit_checked(const queue::MessageRef& message) {
  if (incoming_.pauses_for_deletion(
          message, [this](const queue::MessageRef& same) { submit_checked(same); }))
    return;
  incoming_.submit(
      message, [this](const protocol::AmqpError& error) { on_confirmed_({error}); },
      [](const RoutedPublish&) { return 1U; },
      [this](const Submitted& result) {
        publish_result_.routed = result.is_routed;
        add_outcomes(result.outcomes, result.refused);
      });
}

void RequestConnection::on_published(const PublishedMail& mail) {
  loop_->assert_home();
  if (mail.publish_seq != 0) add_outcomes(-1, !mail.accepted);
}

void RequestConnection::add_outcomes(std::int64_t change, bool refused) {
  outcomes_ += change;
  publish_result_.refused |= refused;
  if (outcomes_ == 0 && !publish_result_.refused) incoming_.count_confirmed(1);
  incoming_.pass_on_counts();
  if (outcomes_ == 0) on_confirmed_(std::exchange(publish_result_, {}));
}

void RequestConnection::on_alarm_changed() {
  loop_->assert_home();
  connections_of(*loop_).update_throttle(*this);
  if (throttled_publish_) go_on_later();
}

void RequestConnection::get(const std::string& queue, Callback<GetResult> then) {
  loop_->assert_home();
  ErrorResult error;
  const auto readable = client().find_readable_queue(queue, &error);
  if (!readable) return then({error});
  gets_.get(*readable, {.held = gets_.unacked().size()},
            [this, home = readable->id().loop, then = std::move(then)](const GetResult& result) {
              if (!result.got) return then(result);
              queue_loops_.insert(home);
              // After a crash, a stored message that anybody has seen must count as redelivered.
              TurnJournal& journal = journal_of(*loop_);
              if (!result.got->appended || journal.write()) return then(result);
              journal.when_written([then, result](Loop&) { then(result); });
            });
}

void RequestConnection::settle(SettleKind kind) {
  loop_->assert_home();
  ClientConsumers::Entries entries;
  gets_.unacked().take_all(&entries);
  gets_.settle(kind, entries);
}

void RequestConnection::release_messages(LoopSet* loops) {
  gets_.return_all(loops);
  loops->merge(queue_loops_);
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
