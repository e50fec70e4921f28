#include "server/frontends/amqp10/link.h"

#include <utility>

#include "server/frontends/amqp10/session.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::amqp10 {
namespace {

MaybeError find_missing_feature(const wire::Attach& attach) {
  if (attach.rcv_settle_mode == wire::ReceiverSettleMode::kSecond)
    return Error{condition::kNotImplemented, "rcv-settle-mode second is not supported; use first"};
  if (!attach.unsettled.entries().empty() || attach.incomplete_unsettled) {
    return Error{condition::kNotImplemented,
                 "link recovery is not supported; attach without unsettled deliveries"};
  }
  return std::nullopt;
}

}  // namespace

struct Link::Request {
  std::string encoded;
  wire::Attach attach;
};

Link::Link(Session& session, const wire::Attach& attach)
    : session_(session),
      max_message_size_(attach.max_message_size),
      handle_(attach.handle),
      settle_mode_(attach.snd_settle_mode),
      name_(attach.name),
      is_incoming_(attach.role == wire::Role::kSender) {}

Link::~Link() = default;

Amqp10Connection& Link::connection() const {
  return session_.connection();
}

ClientContext& Link::client() const {
  return connection().client();
}

const wire::Attach& Link::request() const {
  return request_->attach;
}

void Link::open(std::string_view encoded) {
  request_ = std::make_unique<Request>();
  request_->encoded = encoded;
  if (!connection().decode(wire::Value::of(request_->encoded), &request_->attach)) return;
  if (MaybeError error = find_missing_feature(request())) return fail(std::move(*error));
  if (const ErrorResult refusal = client().objects().add(Held::kLinks, name_.size()))
    return fail(*refusal);
  is_counted_ = true;
  connection().with_permissions([this] { start(); },
                                [this] {
                                  fail(Error{condition::kInternalError, kAuthUnavailableText});
                                });
}

wire::Attach Link::answer() const {
  wire::Attach attach{.name = name_,
                      .handle = handle_,
                      .role = is_incoming_ ? wire::Role::kReceiver : wire::Role::kSender,
                      .snd_settle_mode = settle_mode_,
                      .source = request().source,
                      .target = request().target};
  if (is_incoming_) {
    attach.max_message_size = max_message_size_;
  } else {
    attach.initial_delivery_count = 0;
  }
  return attach;
}

void Link::accept(const wire::Attach& attach) {
  if (state_ != State::kAttaching) return;
  state_ = State::kAttached;
  settle_mode_ = attach.snd_settle_mode;
  if (is_incoming_ && attach.target) address_ = attach.target->address;
  if (!is_incoming_ && attach.source) address_ = attach.source->address;
  session_.write(attach);
  on_accepted();
  request_.reset();
}

void Link::defer(std::function<void()> step) {
  connection().defer([self = shared_from_this(), work = std::move(step)] {
    if (self->state_ < State::kEnding) work();
  });
}

void Link::fail(Error error) {
  if (error_ || state_ == State::kDetachSent || !session_.is_active()) return;
  if (state_ == State::kAttaching && error.condition == condition::kUnauthorizedAccess)
    return session_.fail(std::move(error));
  log_of(LogArea::kConnection)
      .warn("connection {} ({}), link '{}': {}: {}", connection().name(), client().user(),
            name_.substr(0, UINT8_MAX), error.condition, error.description);
  error_ = std::make_unique<Error>(std::move(error));
  if (std::exchange(state_, State::kEnding) != State::kEnding)
    connection().defer([this] { detach(Ending::kFailed); });
}

void Link::detach(Ending ending) {
  state_ = State::kEnding;
  drop_unfinished();
  release_once(ending, [this, ending] {
    if (request_) {
      wire::Attach refusal = answer();
      refusal.source.reset();
      refusal.target.reset();
      session_.write(refusal);
      request_.reset();
    }
    const MaybeError error = error_ ? MaybeError(*error_) : std::nullopt;
    session_.write(
        wire::Detach{handle_, /*closed=*/ending != Ending::kDetached, connection().to_wire(error)});
    state_ = State::kDetachSent;
    error_.reset();
    if (ending != Ending::kFailed) session_.remove_link(handle_);
  });
}

void Link::release_once(Ending ending, const std::function<void()>& done) {
  if (std::exchange(is_released_, true)) return done();
  if (is_counted_) client().objects().remove(Held::kLinks, name_.size());
  connection().with_permissions([this, ending, done] { release(ending, done); });
}

void Link::describe_link(Amqp10Details::Link* details) const {
  *details = {handle_, name_, address_, max_message_size_, delivery_count_, credit_};
}

}  // namespace leveret::server::amqp10
