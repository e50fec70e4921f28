#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "server/core/clients/publish/vhost_gate.h"
#include "server/core/rate_limits/publish_account.h"

namespace leveret::server {

// Decides when one connection may publish, given the alarms, the size of its vhost, and the rate
// limits of its user and vhost. Messages that were begun before an alarm are finished, but slowly
// if they are large.
//
// Used on the connection's loop.
class PublishThrottle {
 public:
  enum class Verdict : std::uint8_t {
    kPass,
    kHeld,
    kSlowed,  // held, and the connection has just started to wait for slowed_by()
  };
  enum class Notice : std::uint8_t { kNone, kBlocked, kUnblocked };

  explicit PublishThrottle(ConnectionId connection) : connection_(connection) {}

  void set_alarm(bool on);
  // Null: the vhost has no limit max_bytes.
  void set_quota(Connection& connection, const std::shared_ptr<VhostQuota>& quota);
  // Null if there is no such limit.
  VhostGate* gate() const { return gate_.get(); }
  // An alarm or a full vhost blocks this connection's publishes.
  bool is_stopped() const { return alarm_ || (gate_ && gate_->is_blocked()); }
  // See VhostGate::note_consumer_behind().
  bool looks_for_consumer() const { return gate_ && !alarm_ && gate_->wants_look_ahead(); }
  // Null: no rate limit. True: a publish has waited for an earlier account, and may try again.
  bool set_accounts(PublishAccount* user, PublishAccount* vhost);
  // The account that the connection waits for lets it ask again.
  void tokens_back() { slowed_by_ = nullptr; }
  // Twice a second. True: held content may try again.
  bool tick();

  // False: everything passes, and the next three admit functions need not be called.
  bool watches() const { return watches_; }
  // Whether a new message may begin.
  Verdict admit_message();
  // Whether a message that has begun may announce a body of this size, or bring a part of it.
  Verdict admit_body_size(std::uint64_t bytes);
  Verdict admit_body_part(std::size_t bytes);
  // For a protocol whose message is one packet, each time that more of it has arrived. `received`:
  // the bytes of input from the start of the packet. A packet that has begun comes in slowly during
  // an alarm. end_packet() must follow once the packet has been handled.
  Verdict admit_packet(std::size_t received) {
    const Verdict verdict = !watches_            ? Verdict::kPass
                            : packet_bytes_ == 0 ? admit_message()
                                                 : admit_body_part(received - packet_bytes_);
    if (verdict == Verdict::kPass) packet_bytes_ = received;
    return verdict;
  }
  void end_packet() { packet_bytes_ = 0; }
  // For a protocol with credit: how many messages of this size a client may be promised at a time.
  // They are charged when they arrive. The size 0 means that it is not known yet.
  std::uint64_t credit_max(std::uint64_t message_bytes) const;
  // Something has been held since the last reopen().
  bool holds() const { return holds_; }
  void reopen() { holds_ = false; }
  // Charges a complete message to the rate limits. True: the caller should call take_notice().
  bool count(std::uint64_t body_bytes) {
    if (!watches_ && has_published()) [[likely]]
      return false;
    charge(body_bytes);
    return alarm_ || is_blocked();
  }

  // What the client should be told now. Only publishers are told of alarms, once for each.
  Notice take_notice();
  bool has_published() const { return role_ != Role::kSilent; }
  bool is_blocked() const { return role_ == Role::kBlocked; }
  const PublishAccount* slowed_by() const { return slowed_by_; }
  std::uint64_t times_slowed() const { return times_slowed_; }

 private:
  enum class Role : std::uint8_t { kSilent, kPublisher, kBlocked };

  Verdict hold(Verdict verdict = Verdict::kHeld);
  void charge(std::uint64_t body_bytes);
  void review();

  const ConnectionId connection_;
  std::array<PublishAccount*, 2> accounts_{};
  std::unique_ptr<VhostGate> gate_;
  const PublishAccount* slowed_by_ = nullptr;
  std::uint64_t times_slowed_ = 0;
  std::int64_t content_taken_ = 0;  // bytes, while an alarm is on
  std::size_t packet_bytes_ = 0;    // that admit_packet() has let pass
  Role role_ = Role::kSilent;
  bool alarm_ = false;
  bool watches_ = false;
  bool holds_ = false;
};

}  // namespace leveret::server
