#include <spdlog/spdlog.h>
#include <utility>

#include "protocol/big_endian.h"
#include "protocol/frame.h"
#include "protocol/methods.h"
#include "server/amqp/session.h"
#include "server/rates/publish_account.h"

// The part of a session that holds publishers back: alarms and rate limits. What does not publish
// is handled all the time. At the first basic.publish that has to wait, handling and reading stop,
// because frames are handled in order. Messages that were begun before an alarm are finished, but
// not at once if they are large.
namespace leveret::server {
namespace {

// Type, channel, size; then the method's two ids.
constexpr std::size_t kMethodStartBytes = 11;
// Type, channel, size; class, weight; then the size of the body.
constexpr std::size_t kBodySizeAt = 11;
constexpr std::size_t kFrameOverhead = 8;
// While an alarm is on, a larger message is not begun, and no more than this taken of others.
constexpr std::int64_t kContentInAlarm = 1024 * 1024;
// But for so much a tick: messages that were begun may be the very memory that the alarm is about,
// and it comes back only when they are complete.
constexpr std::int64_t kContentPerTick = 64 * 1024;

template <typename Method>
bool is(std::uint16_t class_id, std::uint16_t method_id) {
  return class_id == Method::class_id && method_id == Method::method_id;
}

}  // namespace

bool Session::passes_gate(std::string_view input) {
  if (input.size() < kMethodStartBytes) return true;
  const auto type = static_cast<protocol::FrameType>(input[0]);
  if (type == protocol::FrameType::kHeader || type == protocol::FrameType::kBody) {
    return may_take_content(input);
  }
  if (type != protocol::FrameType::kMethod) return true;
  const ChannelId channel{protocol::load_u16(input.data() + 1)};
  const std::uint16_t class_id = protocol::load_u16(input.data() + 7);
  const std::uint16_t method_id = protocol::load_u16(input.data() + 9);
  if (is<protocol::BasicPublish>(class_id, method_id)) {
    // On a channel that is closed, or is not to publish now, it is ignored or refused.
    return fsm_.ready_context(channel) == nullptr || may_publish();
  }
  if (is<protocol::ChannelOpen>(class_id, method_id)) check_channel_limit(channel);
  return true;
}

bool Session::may_publish() {
  if (!loop_->alarm().empty()) {
    // The client is told, also if this is its first message.
    if (!std::exchange(published_, true)) on_alarm_changed();
    return hold_publish();
  }
  if (waits_for_tokens_) return hold_publish();
  for (PublishAccount* account : {user_account_, vhost_account_}) {
    if (account == nullptr || account->admit(id_)) continue;
    waits_for_tokens_ = true;
    if (!std::exchange(slowed_logged_, true)) {
      spdlog::info("connection {} ({}): publishes faster than the limit of {}, slowed down", name(),
                   user_, account->owner());
    }
    // The less is read at a time, the less waits here instead of with the client.
    note_lag(false);
    return hold_publish();
  }
  return true;
}

bool Session::may_take_content(std::string_view input) {
  const ChannelId channel{protocol::load_u16(input.data() + 1)};
  if (loop_->alarm().empty() || !fsm_.channel_open(channel)) return true;
  if (static_cast<protocol::FrameType>(input[0]) == protocol::FrameType::kHeader) {
    if (input.size() < kBodySizeAt + sizeof(std::uint64_t) ||
        protocol::load_u64(input.data() + kBodySizeAt) <= kContentInAlarm) {
      return true;
    }
  } else {
    const std::size_t size = protocol::load_u32(input.data() + 3);
    // Looked at again when all of it is here.
    if (input.size() < size + kFrameOverhead) return true;
    if (content_taken_ < kContentInAlarm) {
      content_taken_ += static_cast<std::int64_t>(size);
      return true;
    }
  }
  // The client is told, also if this is its first message.
  if (!std::exchange(published_, true)) on_alarm_changed();
  return hold_publish();
}

void Session::take_content_slowly() {
  if (!publish_held_ || content_taken_ < kContentInAlarm) return;
  content_taken_ -= kContentPerTick;
  handle_held_input();
}

bool Session::hold_publish() {
  publish_held_ = true;
  return false;
}

void Session::note_fan_out(std::size_t queues) {
  constexpr std::size_t kEntriesAtOnce = 65536;
  fanned_out_ += queues;
  if (fanned_out_ < kEntriesAtOnce || awaiting_) return;
  fanned_out_ = 0;
  hold_input();
  loop_->send(loop_->index(), Task([id = id_](Loop& loop) { resume_fan_out(loop, id); }));
}

void Session::resume_fan_out(Loop& loop, ConnectionId id) {
  Session* session = loop.find_session(id);
  if (session == nullptr || session->cleaned_up_) return;
  session->awaiting_ = false;
  if (!session->input_waits()) return session->answered();
  session->hold_input();
  loop.call_at(loop.now() + 1, [id](Loop& later) { resume_fan_out(later, id); });
}

void Session::check_channel_limit(ChannelId channel) {
  if (user_channels_max_ < 0 || !user_channels_ || !fsm_.running() || fsm_.channel_open(channel) ||
      user_channels_->load(std::memory_order_relaxed) < user_channels_max_) {
    return;
  }
  fail(ChannelId{0}, protocol::make_error(protocol::ReplyCode::kNotAllowed,
                                          "number of channels opened for user '" + user_ +
                                              "' has reached the maximum allowed user limit of (" +
                                              std::to_string(user_channels_max_) + ")"));
}

void Session::count_publish(std::uint64_t body_bytes) {
  if (user_account_ != nullptr) user_account_->charge(body_bytes);
  if (vhost_account_ != nullptr) vhost_account_->charge(body_bytes);
  if (!std::exchange(published_, true) && !loop_->alarm().empty()) on_alarm_changed();
}

void Session::update_gate() {
  const bool alarm = !loop_->alarm().empty();
  if (!alarm) content_taken_ = 0;
  gated_ =
      alarm || user_account_ != nullptr || vhost_account_ != nullptr || user_channels_max_ >= 0;
}

void Session::handle_held_input() {
  // The caller may be in the middle of something, and handling input may end this connection.
  loop_->send(loop_->index(), Task([id = id_](Loop& loop) {
                Session* session = loop.find_session(id);
                if (session == nullptr) return;
                const auto kept = session->shared_from_this();
                kept->answered();
              }));
}

void Session::refresh_publish_accounts() {
  if (vhost_ == nullptr || ended_) return;
  PublishAccounts& accounts = loop_->publish_accounts();
  user_account_ = accounts.find_user(user_);
  vhost_account_ = accounts.find_vhost(vhost_->name);
  update_gate();
  if (std::exchange(waits_for_tokens_, false)) handle_held_input();
}

void Session::tokens_back() {
  waits_for_tokens_ = false;
  answered();
}

void Session::on_alarm_changed() {
  update_gate();
  if (!published_ || !opened_ || cleaned_up_) return;
  const std::string& reason = loop_->alarm();
  if (!reason.empty()) {
    if (blocked_sent_) return;
    blocked_sent_ = true;
    spdlog::warn("connection {} ({}): publisher blocked, {}", name(), user_, reason);
    if (client_capability("connection.blocked")) {
      write(ChannelId{0}, protocol::ConnectionBlocked{reason});
    }
    return;
  }
  if (std::exchange(blocked_sent_, false) && client_capability("connection.blocked")) {
    write(ChannelId{0}, protocol::ConnectionUnblocked{});
  }
  handle_held_input();
}

}  // namespace leveret::server
