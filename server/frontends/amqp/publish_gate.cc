#include "server/frontends/amqp/publish_gate.h"

#include <algorithm>
#include <utility>

#include "protocol/limits.h"
#include "protocol/methods.h"

namespace leveret::server {
namespace {

// Type, channel, size; class, weight; then the size of the body.
constexpr std::size_t kBodySizeAt = 11;
// While an alarm is on, a larger message is not begun, and no more than this taken of others.
constexpr std::int64_t kContentInAlarm = std::int64_t{1024} * 1024;
// So much more is taken each tick: messages that were begun may be the very memory that the alarm
// is about, and it comes back only when they are complete.
constexpr std::int64_t kContentPerTick = std::int64_t{64} * 1024;

}  // namespace

void PublishGate::set_alarm(bool on) {
  alarm_ = on;
  if (!on) content_taken_ = 0;
  review();
}

bool PublishGate::set_accounts(PublishAccount* user, PublishAccount* vhost) {
  accounts_ = {user, vhost};
  review();
  return std::exchange(slowed_by_, nullptr) != nullptr;
}

void PublishGate::review() {
  watches_ = alarm_ || accounts_[0] != nullptr || accounts_[1] != nullptr;
}

bool PublishGate::tick() {
  if (!holds_ || content_taken_ < kContentInAlarm) return false;
  content_taken_ -= kContentPerTick;
  return true;
}

PublishGate::Verdict PublishGate::look(std::string_view input, ChannelState channel) {
  Verdict verdict = Verdict::kPass;
  if (begins_with<protocol::BasicPublish>(input)) {
    // On any other channel a publish is ignored or refused.
    if (channel == ChannelState::kReady) verdict = look_at_publish();
  } else if (alarm_ && channel != ChannelState::kClosed && !may_take_content(input)) {
    verdict = Verdict::kHeld;
  }
  holds_ = verdict != Verdict::kPass;
  // The client is told of the alarm also if this is its first message.
  if (holds_ && alarm_) role_ = std::max(role_, Role::kPublisher);
  return verdict;
}

PublishGate::Verdict PublishGate::look_at_publish() {
  if (alarm_ || slowed_by_ != nullptr) return Verdict::kHeld;
  for (PublishAccount* account : accounts_) {
    if (account == nullptr || account->admit(connection_)) continue;
    slowed_by_ = account;
    ++times_slowed_;
    return Verdict::kSlowed;
  }
  return Verdict::kPass;
}

bool PublishGate::may_take_content(std::string_view input) {
  const auto type = static_cast<protocol::FrameType>(input[0]);
  if (type == protocol::FrameType::kHeader) {
    return input.size() < kBodySizeAt + sizeof(std::uint64_t) ||
           protocol::load_u64(input.data() + kBodySizeAt) <= kContentInAlarm;
  }
  if (type != protocol::FrameType::kBody) return true;
  const std::size_t size = protocol::load_u32(input.data() + 3);
  // The frame is looked at again when all of it is here.
  if (input.size() < size + protocol::kFrameOverhead) return true;
  if (content_taken_ >= kContentInAlarm) return false;
  content_taken_ += static_cast<std::int64_t>(size);
  return true;
}

void PublishGate::charge(std::uint64_t body_bytes) {
  role_ = std::max(role_, Role::kPublisher);
  for (PublishAccount* account : accounts_) {
    if (account != nullptr) account->charge(body_bytes);
  }
}

PublishGate::Notice PublishGate::take_notice() {
  if (!has_published() || is_blocked() == alarm_) return Notice::kNone;
  role_ = alarm_ ? Role::kBlocked : Role::kPublisher;
  return alarm_ ? Notice::kBlocked : Notice::kUnblocked;
}

}  // namespace leveret::server
