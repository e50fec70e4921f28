#include "server/frontends/amqp/session.h"

#include <algorithm>

#include "server/core/auth/token.h"
#include "server/core/control/queue_deletion.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/amqp/questions.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// A client that was sent connection.close-ok has as long to take it, with all that is before it, as
// RabbitMQ gives it: its heartbeat interval, and no longer than this.
constexpr MonotonicMs kLastOutputMs = 30'000;

}  // namespace

Session::Session(Loop& loop, ConnectionId id, std::unique_ptr<Transport> transport)
    : loop_(&loop),
      id_(id),
      transport_(std::move(transport)),
      settings_(sessions_of(loop).settings()),
      pace_(settings_->limits.read_interval_ms),
      gate_(id),
      fsm_(settings_->offer),
      output_(settings_->limits.output_buffer_bytes),
      deadline_(loop.now() + settings_->limits.handshake_timeout_ms),
      last_read_(loop.now()),
      last_write_(loop.now()) {
  // An auth service may take tokens as passwords, too.
  if (const Users& users = loop.part<Users>(); users.issuer || users.service)
    fsm_.allow_secret_bytes(static_cast<std::uint32_t>(Token::kBytesMax));
}

void Session::start() {
  loop_->assert_home();
  log_event("accepted");
  if (!sessions_of(*loop_).events().watch(transport_->descriptor(), id_))
    return end("its socket cannot be watched");
  resume_reading();
}

void Session::log_event(std::string_view text) const {
  const auto level =
      client_.kind == SessionKind::kRequest ? spdlog::level::debug : spdlog::level::info;
  log_of(LogArea::kConnection).log(level, "connection {}: {}", name(), text);
}

void Session::count(NodeCount which, std::size_t times) const {
  if (client_.kind != SessionKind::kRequest)
    sessions_of(*loop_).tally().totals.churn[which] += times;
}

std::optional<SessionState> Session::report() {
  loop_->assert_home();
  if (!is_open() || client_.kind == SessionKind::kRequest) return std::nullopt;
  published_since_report_ = false;
  SessionState state;
  state.id = id_;
  state.loop = loop_->index();
  state.peer = transport_->peer();
  state.user = user();
  state.vhost = vhost_->name;
  state.mechanism = client_.mechanism;
  state.client_properties = fsm_.client_properties().bytes();
  state.kind = client_.kind;
  if (gate_.holds()) state.flow = "flow";
  if (!sessions_of(*loop_).alarm().empty())
    state.flow = gate_.is_blocked() ? "blocked" : "blocking";
  state.created_at = created_at_;
  state.frame_max = fsm_.frame_max();
  state.channel_max = fsm_.channel_max();
  state.heartbeat_s = fsm_.heartbeat_s();
  state.counts[Count::kReceivedBytes] = received_.bytes;
  state.counts[Count::kSentBytes] = sent_.bytes;
  state.reads = received_.times;
  state.writes = sent_.times;
  state.output_bytes = output_.size();
  for (const auto& [number, channel] : channels_) state.channels.push_back(channel->report());
  return state;
}

std::set<std::uint16_t> Session::become(Life life) {
  std::set<std::uint16_t> loops;
  if (std::exchange(life_, std::max(life_, life)) != Life::kOpen) return loops;
  count(NodeCount::kConnectionClosed);
  if (client_.kind == SessionKind::kClient &&
      loop_->now() - created_at_ <= BriefVisit::kLongestMs) {
    sessions_of(*loop_).tally().note_brief_visit(
        {loop_->now(), vhost_->name, user(),
         client_label(client_name_in(fsm_.client_properties()), user(), transport_->peer())});
  }
  count(NodeCount::kChannelClosed, channels_.size());
  if (client_.channels) {
    client_.channels->fetch_sub(static_cast<std::int64_t>(channels_.size()),
                                std::memory_order_relaxed);
    client_.channels.reset();
  }
  // What one channel gives back must not be delivered to the next, which is about to go, too: each
  // time would count toward the delivery limit.
  for (auto& [number, channel] : channels_) channel->cancel_consumers(&loops);
  for (auto& [number, channel] : channels_) channel->return_messages(&loops);
  return loops;
}

bool Session::handle_step(protocol::ConnectionStep& step) try {
  using Kind = protocol::ConnectionStep::Kind;
  switch (step.kind) {
    case Kind::kNeedMore:
      return false;
    case Kind::kContinue:
      return true;
    case Kind::kChannelMethod:
      static_cast<Channel*>(step.context)->on_method(step.class_id, step.method_id, step.args);
      return true;
    case Kind::kContentHeader:
      static_cast<Channel*>(step.context)
          ->publisher()
          .on_content_header(step.header, step.content_complete);
      return true;
    case Kind::kContentBody:
      static_cast<Channel*>(step.context)
          ->publisher()
          .on_content_body(step.body, step.content_complete);
      return true;
    case Kind::kAuthenticate:
      authenticate(step);
      return true;
    case Kind::kOpen:
      open_vhost(step);
      return true;
    case Kind::kUpdateSecret:
      update_secret(step.response);
      return true;
    case Kind::kChannelOpened:
      channel_opened(step.channel);
      return true;
    case Kind::kChannelClosing:
      channel_closing(step.channel);
      return true;
    case Kind::kChannelClosed:
      return true;
    case Kind::kConnectionClosing:
      connection_closing();
      return true;
    case Kind::kFailed:
      connection_failed(step.error);
      return true;
    case Kind::kBadHeader:
      log_of(LogArea::kConnection).warn("connection {}: not an AMQP 0-9-1 client, refused", name());
      flush();
      end("bad protocol header");
      return false;
    case Kind::kClosed:
      flush();
      end("closed");
      return false;
  }
  return false;
} catch (const RightUnknown& unknown) {
  learn_right(unknown, step);
  return true;
}

void Session::channel_opened(ChannelId id) {
  auto& slot = channels_[id.value];
  slot = std::make_unique<Channel>(*this, id, ++next_generation_);
  if (client_.channels) client_.channels->fetch_add(1, std::memory_order_relaxed);
  fsm_.set_context(id, slot.get());
  count(NodeCount::kChannelCreated);
}

void Session::channel_closing(ChannelId id) {
  Channel* channel = find_channel(id);
  std::set<std::uint16_t> loops;
  if (channel != nullptr) {
    channel->publisher().write_confirms();
    channel->clean_up(&loops);
  }
  fence_returned(loops, [this, id] {
    fsm_.channel_close_finished(id, output_.buffer());
    remove_channel(id);
  });
}

Channel* Session::find_channel(ChannelId id) {
  loop_->assert_home();
  const auto at = channels_.find(id.value);
  return at == channels_.end() ? nullptr : at->second.get();
}

void Session::remove_channel(ChannelId id) {
  const auto at = channels_.find(id.value);
  if (at == channels_.end()) return;
  if (client_.channels) client_.channels->fetch_sub(1, std::memory_order_relaxed);
  if (is_open()) count(NodeCount::kChannelClosed);
  // The channel goes in the next turn, since its methods may still be running.
  loop_->send(loop_->index(),
              Task([dead = std::shared_ptr<Channel>(std::move(at->second))](Loop&) {}));
  channels_.erase(at);
}

void Session::fence_returned(const std::set<std::uint16_t>& loops, std::function<void()> then) {
  fence(loops, [this, then = std::move(then)] {
    // Deliveries have crossed the cancelling of their consumers.
    auto returned_to = std::exchange(returned_to_, {});
    if (store_is_full(*loop_)) returned_to.clear();
    fence(returned_to, then);
  });
}

Channel* Session::find_channel(const ChannelAddress& address) {
  loop_->assert_home();
  Channel* channel = find_channel(address.channel);
  return channel != nullptr && channel->generation() == address.generation ? channel : nullptr;
}

void Session::fence(const std::set<std::uint16_t>& loops, const std::function<void()>& then) {
  loop_->assert_home();
  if (loops.empty()) return then();
  hold_input();
  const auto question = [](Loop& other, const Reply<Done>& reply) {
    queues_of(other).dead_letters().when_moved([&other, reply] { reply(other, {}); });
  };
  ask_each<Done>(*loop_, loops, question,
                 [id = id_, then](Loop& back, const auto&) { take_answer(back, id, then); });
}

bool Session::take_answer(Loop& loop, ConnectionId id, const std::function<void()>& then) {
  Session* session = sessions_of(loop).find(id);
  if (session == nullptr || session->lingers()) return false;
  session->pause_ = Pause::kNone;
  then();
  session->go_on();
  return true;
}

void Session::connection_closing() {
  write_confirms();
  std::set<std::uint16_t> loops = become(Life::kClosing);
  // On a full disk other loops answer only when somebody makes room, which may never happen.
  if (!journal_of(*loop_).write() || store_is_full(*loop_)) loops.clear();
  fence_returned(loops, [this] {
    const auto question = [id = id_](Control& control, const Reply<Done>& reply) {
      close_connection(control, id, reply);
    };
    ask_control<Done>(*this, question, [this](Done) { answer_close(); });
  });
}

// The socket stays open until the client has closed it: with something unread in it, which may come
// at any time, the kernel would drop what the client has not taken yet. Nor is its end told before:
// Go's client would take that for a lost connection.
void Session::answer_close() {
  // Confirms that are still to come are for nobody.
  channels_.clear();
  fsm_.connection_close_finished(output_.buffer());
  const MonotonicMs interval = MonotonicMs{fsm_.heartbeat_s()} * 1000;
  linger(Life::kClosed, interval == 0 ? kLastOutputMs : std::min(interval, kLastOutputMs));
}

void Session::connection_failed(const protocol::AmqpError& error) {
  log_of(LogArea::kConnection)
      .error("connection {} ({}): {}", name(), user().empty() ? "not logged in" : user(),
             error.text);
  linger(life_ == Life::kHandshake ? Life::kRefused : Life::kFailed);
}

void Session::fail(ChannelId channel, protocol::AmqpError error) {
  loop_->assert_home();
  if (error.scope == protocol::ErrorScope::kConnection) {
    if (fsm_.closing()) return;
    fsm_.fail_connection(error, output_.buffer());
    connection_failed(error);
    return;
  }
  if (!fsm_.channel_open(channel)) return;
  log_of(LogArea::kConnection)
      .warn("connection {} ({}), channel {}: {}", name(), user(), channel.value, error.text);
  Channel* gone = find_channel(channel);
  if (gone != nullptr) {
    gone->publisher().write_confirms();
    std::set<std::uint16_t> loops;
    gone->clean_up(&loops);
  }
  fsm_.fail_channel(channel, error, output_.buffer());
  remove_channel(channel);
  touch_output();
  // What was held may be for nobody now, and the peer's answer stand behind it.
  if (gate_.holds()) go_on_later();
}

void Session::linger(Life life, MonotonicMs time) {
  become(life);
  pause_ = Pause::kNone;
  deadline_ = loop_->now() + time;
  touch_output();
}

void Session::close_by_server(const protocol::AmqpError& error) {
  loop_->assert_home();
  if (life_ == Life::kHandshake || life_ == Life::kRefused) return end("closed by the server");
  if (!is_open()) return;
  write_confirms();
  fail(ChannelId{0}, error);
  // The close must go out, and its answer be read, even while publishers are blocked.
  resume_reading();
  flush();
}

void Session::end(const char* reason) {
  if (has_ended()) return;
  const bool known_to_control = vhost_ != nullptr && life_ != Life::kClosed;
  become(Life::kEnded);
  if (known_to_control) {
    send_to_control(*loop_, [id = id_](Control& control) {
      close_connection(control, id, [](Loop&, Done) {});
    });
  }
  if (const std::string problem = transport_->problem(); problem.empty()) {
    log_event(reason);
  } else {
    log_of(LogArea::kConnection).warn("connection {}: {}", name(), problem);
  }
  transport_->close();
  output_.queue().release();
  sessions_of(*loop_).remove(id_);
}

void Session::on_consumer_cancelled(const CancelMail& mail) {
  loop_->assert_home();
  if (held_notices_) return held_notices_->push_back(mail);
  if (Channel* channel = find_channel(mail.to)) channel->on_consumer_cancelled(mail.consumer);
}

void Session::hold_cancel_notices(bool hold) {
  loop_->assert_home();
  if (hold) {
    held_notices_.emplace();
  } else if (const auto held = std::exchange(held_notices_, std::nullopt)) {
    for (const CancelMail& mail : *held) on_consumer_cancelled(mail);
  }
}

}  // namespace leveret::server
