#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/big_endian.h"
#include "protocol/frame.h"
#include "server/core/rate_limits/publish_account.h"

namespace leveret::server {

// Type, channel, size; then a method's two ids.
inline constexpr std::size_t kMethodStartBytes = 11;

// Whether the input begins with a frame of that method. REQUIRES: it has kMethodStartBytes.
template <typename Method>
bool begins_with(std::string_view input) {
  return static_cast<protocol::FrameType>(input[0]) == protocol::FrameType::kMethod &&
         protocol::load_u16(input.data() + 7) == Method::class_id &&
         protocol::load_u16(input.data() + 9) == Method::method_id;
}

// Holds one connection's publishes back for alarms and rate limits. What does not publish passes
// all the time, up to the first basic.publish that has to wait: frames are handled in order.
// Messages that were begun before an alarm are finished, but not at once if they are large.
class PublishGate {
 public:
  // Of the channel that a frame is for.
  enum class ChannelState : std::uint8_t { kClosed, kReady, kInContent };
  enum class Verdict : std::uint8_t {
    kPass,
    kHeld,
    kSlowed,  // held, and the connection has joined the line of slowed_by()
  };
  enum class Notice : std::uint8_t { kNone, kBlocked, kUnblocked };

  explicit PublishGate(ConnectionId connection) : connection_(connection) {}

  void set_alarm(bool on);
  // Null: no rate limit. True: a publish has waited for an earlier account, and may try again.
  bool set_accounts(PublishAccount* user, PublishAccount* vhost);
  // The account that the connection waits for lets it ask again.
  void tokens_back() { slowed_by_ = nullptr; }
  // Twice a second. True: held content may try again.
  bool tick();

  // False: every frame passes, and look() need not be called.
  bool watches() const { return watches_; }
  // Of the frame that the input begins with. REQUIRES: it has kMethodStartBytes.
  Verdict look(std::string_view input, ChannelState channel);
  // The input begins with a frame that look() has held, since reopen().
  bool holds() const { return holds_; }
  void reopen() { holds_ = false; }
  // A whole message has come, and uses up that much of the rate limits. True: look for a notice.
  bool count(std::uint64_t body_bytes) {
    if (!watches_ && has_published()) [[likely]]
      return false;
    charge(body_bytes);
    return alarm_;
  }

  // What the client is to be told now. Only publishers hear of alarms, once for each.
  Notice take_notice();
  bool has_published() const { return role_ != Role::kSilent; }
  bool is_blocked() const { return role_ == Role::kBlocked; }
  const PublishAccount* slowed_by() const { return slowed_by_; }
  std::uint64_t times_slowed() const { return times_slowed_; }

 private:
  enum class Role : std::uint8_t { kSilent, kPublisher, kBlocked };

  Verdict look_at_publish();
  bool may_take_content(std::string_view input);
  void charge(std::uint64_t body_bytes);
  void review();

  const ConnectionId connection_;
  std::array<PublishAccount*, 2> accounts_{};
  const PublishAccount* slowed_by_ = nullptr;
  std::uint64_t times_slowed_ = 0;
  std::int64_t content_taken_ = 0;  // while an alarm is on
  Role role_ = Role::kSilent;
  bool alarm_ = false;
  bool watches_ = false;
  bool holds_ = false;
};

}  // namespace leveret::server
