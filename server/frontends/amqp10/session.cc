#include "server/frontends/amqp10/session.h"

#include <algorithm>
#include <utility>

#include "server/core/clients/store_state.h"
#include "server/frontends/amqp10/link_kinds.h"
#include "server/frontends/amqp10/session_publisher.h"
#include "server/frontends/amqp10/transactions.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::amqp10 {
namespace {

// In frames. It never closes: that would also stop the management link. Link credit slows
// publishers down instead.
constexpr std::uint32_t kIncomingWindow = 65536;
constexpr std::uint32_t kOutgoingWindow = INT32_MAX;

}  // namespace

Session::Session(Amqp10Connection& connection, std::uint16_t channel, std::uint32_t generation,
                 const wire::Begin& begin)
    : connection_(connection),
      channel_(channel),
      handle_max_(std::min(begin.handle_max, connection.settings().amqp10.links_per_session - 1)),
      next_incoming_id_(begin.next_outgoing_id),
      incoming_window_(kIncomingWindow),
      remote_outgoing_window_(begin.outgoing_window),
      created_at_(connection.loop().now()),
      consumers_(connection, ChannelId(channel), generation),
      output_(*this, begin.incoming_window) {
  connection.note_channel(ChannelId(channel), /*opened=*/true);
  write(wire::Begin{channel, output_.next_transfer_id(), kIncomingWindow, kOutgoingWindow,
                    handle_max_});
}

Session::~Session() = default;

SessionPublisher& Session::publisher() {
  if (!publisher_) publisher_ = std::make_unique<SessionPublisher>(*this);
  return *publisher_;
}

// Frames.

bool Session::on_frame(const wire::Value& performative, std::string_view payload) {
  using wire::Descriptor;
  const Descriptor kind = performative.descriptor();
  // Even after the broker's end, because lost messages are counted.
  if (kind == Descriptor::kTransfer) return on_transfer(performative, payload);
  if (!is_active() && kind != Descriptor::kEnd) return true;
  switch (kind) {
    case Descriptor::kAttach:
      on_attach(performative);
      break;
    case Descriptor::kFlow:
      on_flow(performative);
      break;
    case Descriptor::kDisposition:
      on_disposition(performative);
      break;
    case Descriptor::kDetach:
      on_detach(performative);
      break;
    case Descriptor::kEnd:
      on_end(performative);
      break;
    default:
      connection_.fail(
          {condition::kIllegalState, fmt::format("unexpected frame {}", wire::name_of(kind))});
  }
  return true;
}

bool Session::must_follow_publishes(const wire::Value& performative) const {
  using wire::Descriptor;
  const auto publishes = [](const auto& entry) {
    if (!entry.second->is_incoming()) return false;
    const auto& link = static_cast<const IncomingLink&>(*entry.second);
    return link.publishes() || link.is_coordinator();
  };
  const Descriptor kind = performative.descriptor();
  if (kind == Descriptor::kEnd) return std::ranges::any_of(links_, publishes);
  if (kind != Descriptor::kTransfer && kind != Descriptor::kDetach) return false;
  // Both begin with the handle.
  const auto handle = performative.inner().items().next().unsigned_integer();
  const auto at = handle ? links_.find(static_cast<std::uint32_t>(*handle)) : links_.end();
  return at != links_.end() && publishes(*at);
}

void Session::on_attach(const wire::Value& performative) {
  wire::Attach attach;
  if (!connection_.decode(performative, &attach)) return;
  if (attach.handle > handle_max_) {
    return connection_.fail(
        {condition::kFramingError,
         fmt::format("handle {} exceeds handle-max, {}; see amqp10.links_per_session",
                     attach.handle, handle_max_)});
  }
  if (links_.contains(attach.handle))
    return fail(
        {condition::kHandleInUse, fmt::format("handle {} has a link already", attach.handle)});
  // A connection keeps the names of thousands of links.
  constexpr std::size_t kNameBytesMax = 4096;
  if (attach.name.size() > kNameBytesMax) {
    return fail({condition::kInvalidField,
                 fmt::format("the name of a link may have {} bytes at most", kNameBytesMax)});
  }
  std::shared_ptr<Link> link = attach.coordinator && attach.role == wire::Role::kSender
                                   ? make_coordinator_link(*this, attach)
                                   : make_management_link(*this, attach);
  if (!link && attach.role == wire::Role::kSender) link = make_publisher_link(*this, attach);
  if (!link) link = make_browser_link(*this, attach);
  if (!link) link = make_consumer_link(*this, attach);
  links_.emplace(attach.handle, link);
  link->open(performative.encoded());
}

void Session::on_flow(const wire::Value& performative) {
  wire::Flow flow;
  if (!connection_.decode(performative, &flow)) return;
  remote_outgoing_window_ = flow.outgoing_window;
  output_.update_window(flow);
  if (!flow.handle) {
    if (flow.echo) write_flow({});
  } else if (Link* link = require_link(*flow.handle); link != nullptr && link->is_attached()) {
    link->take_flow(flow);
  }
  // Only now, because the same frame may have lowered a link's credit.
  output_.resume_consumers();
}

bool Session::on_transfer(const wire::Value& performative, std::string_view payload) {
  wire::Transfer transfer;
  if (!connection_.decode(performative, &transfer)) return true;
  Link* found = require_link(transfer.handle);
  if (found == nullptr) return true;
  if (!found->is_incoming()) {
    fail({condition::kIllegalState,
          fmt::format("the client has sent a transfer on its receiver '{}'", found->name())});
    return true;
  }
  auto& link = static_cast<IncomingLink&>(*found);
  if (!link.admits(transfer, payload.size())) return false;
  ++next_incoming_id_;
  if (remote_outgoing_window_ > 0) --remote_outgoing_window_;
  if (--incoming_window_ <= kIncomingWindow / 2) write_flow({});
  link.take_transfer(transfer, payload);
  return true;
}

void Session::on_disposition(const wire::Value& performative) {
  using Kind = wire::DeliveryState::Kind;
  wire::Disposition disposition;
  if (!connection_.decode(performative, &disposition)) return;
  wire::DeliveryState& state = disposition.state;
  // The broker settles a publisher's messages first, and keeps nothing of them.
  if (disposition.role == wire::Role::kSender) return;
  const std::uint32_t last = disposition.last.value_or(disposition.first);
  if (last - disposition.first > INT32_MAX)
    return fail({condition::kInvalidField, "a disposition's last delivery precedes its first"});
  if (state.kind == Kind::kReceived || state.kind == Kind::kDeclared) state = {};
  if (!disposition.settled && state.kind == Kind::kNone) return;
  const auto tags = output_.tags_of(disposition.first, last);
  if (!tags) return;
  apply_outcome(*this, tags->first, tags->second, disposition);
  if (disposition.settled || state.txn_id) return;
  const auto answer = [this, first = disposition.first, until = disposition.last,
                       kind = state.kind] {
    write(wire::Disposition{wire::Role::kSender, first, until, /*settled=*/true, {kind}});
  };
  if (connection_.has_pending_rejections()) return connection_.fence_rejections(answer);
  answer();
}

void Session::on_detach(const wire::Value& performative) {
  wire::Detach detach;
  if (!connection_.decode(performative, &detach)) return;
  const auto at = links_.find(detach.handle);
  // A client may both answer the broker's detach and close the link by itself.
  if (at == links_.end()) return;
  if (at->second->state() == Link::State::kDetachSent) return remove_link(detach.handle);
  at->second->detach(detach.closed ? Link::Ending::kClosed : Link::Ending::kDetached);
}

void Session::write_flow(wire::Flow flow) {
  flow.next_incoming_id = next_incoming_id_;
  flow.incoming_window = incoming_window_ = kIncomingWindow;
  flow.next_outgoing_id = output_.next_transfer_id();
  flow.outgoing_window = kOutgoingWindow;
  write(flow);
}

// Links.

Link* Session::require_link(std::uint32_t handle) {
  if (const auto at = links_.find(handle); at != links_.end()) return at->second.get();
  fail({condition::kUnattachedHandle, fmt::format("handle {} has no link", handle)});
  return nullptr;
}

void Session::remove_link(std::uint32_t handle) {
  // The caller may be a function of that link, so it is destroyed later.
  connection_.defer([gone = std::move(links_.extract(handle).mapped())] {});
}

OutgoingLink* Session::link_of_consumer(ConsumerKey key) const {
  const ClientConsumer* consumer = consumers_.find(key);
  if (consumer == nullptr) return nullptr;
  for (const auto& [handle, link] : links_) {
    if (link->is_incoming() || !link->is_attached()) continue;
    if (auto& outgoing = static_cast<OutgoingLink&>(*link); outgoing.consumer() == consumer)
      return &outgoing;
  }
  return nullptr;
}

OutgoingLink* Session::link_of_reply_name(std::string_view name) const {
  for (const auto& [handle, link] : links_) {
    if (link->is_incoming() || !link->is_attached()) continue;
    if (auto& outgoing = static_cast<OutgoingLink&>(*link); outgoing.reply_name() == name)
      return &outgoing;
  }
  return nullptr;
}

bool Session::review_credit() {
  bool is_enough = true;
  for (const auto& [handle, link] : links_) {
    if (link->is_incoming() && link->is_attached())
      is_enough &= static_cast<IncomingLink&>(*link).review_credit();
  }
  return is_enough;
}

void Session::review_targets() {
  for (const auto& [handle, link] : links_) {
    if (link->is_incoming() && link->is_attached())
      static_cast<IncomingLink&>(*link).review_target();
  }
}

void Session::write_outcomes() {
  if (publisher_) publisher_->write_outcomes();
}

std::uint64_t Session::unconfirmed() const {
  return publisher_ ? publisher_->unconfirmed() : 0;
}

// Ending.

void Session::on_end(const wire::Value& performative) {
  wire::End request;
  if (!connection_.decode(performative, &request)) return;
  is_active() ? end(std::nullopt, /*is_orderly=*/!request.error)
              : connection_.remove_session(channel_);
}

void Session::fail(Error error) {
  if (!is_active()) return;
  state_ = State::kFailing;
  log_of(LogArea::kConnection)
      .warn("connection {} ({}), session {}: {}: {}", connection_.name(),
            connection_.client().user(), channel_, error.condition, error.description);
  connection_.defer([this, reason = std::move(error)] { end(reason); });
}

void Session::end(const MaybeError& error, bool is_orderly) {
  Connection::LoopSet loops;
  cancel_consumers(&loops);
  return_messages(&loops, is_orderly);
  if (outcomes_are_stalled(connection_.loop())) loops.clear();
  const auto finish = [this, error] {
    write(wire::End{connection_.to_wire(error)});
    state_ = State::kEndSent;
    leave_loop();
    if (!error) connection_.remove_session(channel_);
  };
  connection_.fence_returned(loops, [this, finish] { release_links(0, finish); });
}

void Session::release_links(std::uint32_t from_handle, const std::function<void()>& done) {
  const auto at = links_.lower_bound(from_handle);
  if (at == links_.end()) return done();
  at->second->release_once(Link::Ending::kSessionEnded, [this, next = at->first + 1, done] {
    // A direct call would nest once for each link.
    connection_.defer([this, next, done] { release_links(next, done); });
  });
}

void Session::cancel_consumers(Connection::LoopSet* loops) {
  if (state_ >= State::kCancelled) return;
  state_ = State::kCancelled;
  for (const auto& [handle, link] : links_) link->begin_ending();
  for (const auto& [handle, link] : links_) link->drop_unfinished();
  for (const auto& [handle, link] : links_) link->on_session_ending();
  consumers_.cancel_all(loops);
}

void Session::return_messages(Connection::LoopSet* loops, bool is_orderly) {
  if (publisher_) publisher_->incoming().pass_on_counts();
  if (state_ >= State::kReturned) return;
  state_ = State::kReturned;
  if (connection_.has_transactions()) connection_.transactions().forget(*this);
  if (is_orderly && !connection_.is_interrupted()) {
    std::set<ConsumerKey> suspects;
    for (const auto& [handle, link] : links_) {
      if (!link->is_incoming()) suspects.insert(static_cast<const OutgoingLink&>(*link).suspect());
    }
    consumers_.settle_oldest(suspects, SettleKind::kChannelClosed, loops);
  }
  consumers_.return_all(loops, /*blameless=*/is_orderly);
  connection_.note_channel(ChannelId(channel_), /*opened=*/false);
}

// Moving and reporting.

bool Session::is_quiet() const {
  return consumers_.is_quiet() && unconfirmed() == 0 && output_.waiting_bytes() == 0 &&
         std::ranges::all_of(links_, [](const auto& entry) { return entry.second->is_quiet(); });
}

void Session::leave_loop() {
  if (publisher_) publisher_->incoming().pass_on_counts();
  consumers_.leave_loop();
}

ChannelState Session::report() {
  ChannelState state;
  if (publisher_) publisher_->incoming().report(&state);
  consumers_.report(&state);
  if (connection_.has_transactions()) connection_.transactions().report(*this, &state);
  state.created_at = created_at_;
  state.unconfirmed = unconfirmed();
  return state;
}

Amqp10Details::Session Session::describe() {
  Amqp10Details::Session details;
  details.channel = channel_;
  details.handle_max = handle_max_;
  details.next_incoming_id = next_incoming_id_;
  details.incoming_window = incoming_window_;
  details.next_outgoing_id = output_.next_transfer_id();
  details.remote_incoming_window = output_.window();
  details.remote_outgoing_window = remote_outgoing_window_;
  details.outgoing_unsettled = consumers_.unacked().size();
  for (const auto& [handle, link] : links_) {
    if (link->is_attached()) link->describe(&details);
  }
  return details;
}

}  // namespace leveret::server::amqp10
