#include "server/links/transfer/link.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "protocol/link_headers.h"
#include "server/links/amqp_client/inner_stream.h"
#include "server/links/transfer/ends.h"
#include "server/links/transfer/properties.h"

namespace leveret::server {
namespace {

constexpr std::chrono::milliseconds kReconnectDelayMax = std::chrono::seconds(10);

}  // namespace

LinkEnd::LinkEnd(const LinkContext& context, bool is_destination)
    : context_(context),
      is_destination_(is_destination),
      end_(is_destination ? context.settings.destination : context.settings.source),
      delay_(context.settings.reconnect_delay) {}

bool LinkEnd::connect() {
  if (phase_ == Phase::kOpen) return false;
  try {
    if (phase_ == Phase::kDown && LinkClock::now() >= retry_at_) begin_attempt();
    if (phase_ == Phase::kLookup) continue_lookup();
    if (phase_ == Phase::kConnect) continue_connect();
    if (phase_ == Phase::kLogin || phase_ == Phase::kPrepare) continue_login();
  } catch (const std::exception& error) {
    fail_attempt(error.what());
  }
  return phase_ == Phase::kOpen;
}

std::chrono::milliseconds LinkEnd::connection_timeout() const {
  const auto given = whole_number<std::uint32_t>(value_or(uri().query, "connection_timeout"));
  return given && *given > 0 ? std::chrono::milliseconds(*given) : WaitTimeout().time;
}

void LinkEnd::begin_attempt() {
  if (uri().host.empty()) {
    const ShovelRights rights = context_.rights();
    // A link adds headers, so it needs larger frames than a publisher. For another broker, the
    // source keeps the usual size, and so keeps the messages that would not fit there.
    std::optional<std::uint32_t> frame_max;
    if (is_destination_ || context_.settings.destination.uris.front().host.empty())
      frame_max = AmqpClient::kFrameBytesMax;
    InnerRole role{"", context_.own_queue, context_.stores_transient};
    if (is_destination_) {
      const auto is_same_vhost = [this](const auto& source) {
        return source.host.empty() && config::vhost_of(source) == config::vhost_of(uri());
      };
      role = {context_.fixed_queue, "", context_.stores_transient,
              std::ranges::all_of(context_.settings.source.uris, is_same_vhost)};
    }
    return log_in(open_inner_stream(context_.services.loops, rights.identity_for(uri()),
                                    rights.host(), role, frame_max, &local_name_));
  }
  // A resolver may need several of its own timeouts to reach a name server that works.
  deadline_ = LinkClock::now() + std::chrono::minutes(1);
  lookup_ = context_.services.link_loops.lookups().find(uri(), context_.waker);
  phase_ = Phase::kLookup;
}

void LinkEnd::continue_lookup() {
  if (!lookup_->done) {
    if (LinkClock::now() >= deadline_) throw TimedOut("the DNS lookup timed out");
    return;
  }
  if (!lookup_->error.empty()) throw std::runtime_error(lookup_->error);
  connector_ =
      std::make_unique<Connector>(lookup_->target, LinkClock::now() + connection_timeout());
  lookup_.reset();
  phase_ = Phase::kConnect;
}

void LinkEnd::continue_connect() {
  std::unique_ptr<Transport> transport = connector_->advance();
  if (!transport) return context_.waker.watch(connector_->socket());
  connector_.reset();
  ClientStream stream(std::move(transport), {connection_timeout()});
  if (stream.peer_is_loopback()) context_.rights().check_loopback_login(uri());
  log_in(std::move(stream));
}

void LinkEnd::log_in(ClientStream stream) {
  const Url& to = uri();
  AmqpClient::Greeting greeting{config::vhost_of(to), context_.connection_name};
  // The original sections would hide the properties that a shovel sets.
  if (!is_destination_ && !sets_bare_properties(context_.settings))
    greeting.capabilities.push_back(protocol::kTrailersCapability);
  // See WaitsForRoom. The default exchange counts as one exchange only with a fixed key.
  if (is_destination_ && context_.fixed_queue.empty()) {
    greeting.capabilities.push_back("leveret.wait_for_room");
    if (end_.queue || (end_.exchange && (!end_.exchange->empty() || end_.key)))
      greeting.capabilities.push_back("leveret.one_exchange");
  }
  if (!to.host.empty()) {
    greeting.heartbeat_s =
        whole_number<std::uint16_t>(value_or(to.query, "heartbeat")).value_or(10);
    if (uses_external_login(to)) {
      greeting.mechanism = "EXTERNAL";
    } else {
      greeting.response =
          '\0' + to.user.value_or("guest") + '\0' + (to.user ? to.password : "guest");
    }
  }
  context_.waker.watch(stream.socket());
  client_ = std::make_unique<AmqpClient>(std::move(stream), std::move(greeting),
                                         AmqpClient::Login::kRequest);
  phase_ = Phase::kLogin;
}

void LinkEnd::continue_login() {
  has_more_ = client_->exchange(/*reads=*/true);
  if (client_->next()) throw std::runtime_error("the broker has sent an unexpected method");
  if (phase_ == Phase::kLogin && !client_->has_requests()) {
    phase_ = Phase::kPrepare;
    client_->stream().set_timeout({});
    if (is_destination_) prepare_destination(*client_, end_);
  }
  if (client_->has_requests()) return;
  phase_ = Phase::kOpen;
  connected_at_ = LinkClock::now();
  tried_ = 0;
  attempt_problems_.clear();
}

std::string LinkEnd::describe(const std::string& why) const {
  return std::string(is_destination_ ? context_.destination_word : context_.source_word) + " " +
         uri().shown() + ": " + why;
}

void LinkEnd::fail_attempt(const std::string& why) {
  attempt_problems_ += (tried_ == 0 ? "" : "; ") + describe(why);
  close();
  current_ = (current_ + 1) % end_.uris.size();
  if (++tried_ < end_.uris.size()) return;
  tried_ = 0;
  problem_ = std::exchange(attempt_problems_, {});
  back_off();
}

void LinkEnd::fail(const std::string& why) {
  if (LinkClock::now() - connected_at_ > kReconnectDelayMax)
    delay_ = context_.settings.reconnect_delay;
  problem_ = describe(why);
  close();
  current_ = (current_ + 1) % end_.uris.size();
  back_off();
}

void LinkEnd::back_off() {
  retry_at_ = LinkClock::now() + delay_;
  delay_ = std::max(context_.settings.reconnect_delay, std::min(2 * delay_, kReconnectDelayMax));
}

void LinkEnd::close(std::chrono::milliseconds time) {
  if (phase_ == Phase::kDown || phase_ == Phase::kClosing) return;
  has_more_ = true;
  if (phase_ == Phase::kPrepare || phase_ == Phase::kOpen) {
    client_->begin_close();
    deadline_ = LinkClock::now() + time;
    phase_ = Phase::kClosing;
    return;
  }
  lookup_.reset();
  connector_.reset();
  client_.reset();
  phase_ = Phase::kDown;
}

void LinkEnd::reconnect() {
  close();
  note_working();
  retry_at_ = {};
}

void LinkEnd::continue_close() {
  bool is_over = LinkClock::now() >= deadline_;
  try {
    has_more_ = client_->exchange(/*reads=*/true);
    while (const auto event = client_->next())
      is_over |= event->as<protocol::ConnectionCloseOk>().has_value();
  } catch (const std::exception&) {
    // Closing the socket ends the connection too.
    is_over = true;
  }
  if (!is_over) return;
  client_.reset();
  phase_ = Phase::kDown;
  has_more_ = true;
}

LinkTime LinkEnd::finish_step(bool is_idle) {
  if (phase_ == Phase::kClosing) continue_close();
  if (client_) {
    // The outbox pauses at a large output, and no event follows if the socket takes all of it.
    const bool was_large = client_->stream().output().size() >= std::size_t{64} * 1024;
    client_->stream().flush();
    has_more_ |= was_large && client_->stream().output().empty();
  }
  if (client_ && is_idle) client_->stream().release_empty_buffers();
  if (std::exchange(has_more_, false)) return LinkTask::kAtOnce;
  if (phase_ == Phase::kLookup || phase_ == Phase::kClosing) return deadline_;
  if (connector_) return connector_->due_at();
  if (client_) return client_->due_at();
  // A time that has passed is reported once, because the link may not want to connect now.
  if (retry_at_ == LinkTime()) return LinkTime::max();
  return LinkClock::now() < retry_at_ ? retry_at_ : std::exchange(retry_at_, {});
}

void LinkEnd::note_working() {
  problem_.clear();
  delay_ = context_.settings.reconnect_delay;
}

}  // namespace leveret::server
