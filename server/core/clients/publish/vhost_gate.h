#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

namespace leveret::server {

class Connection;
class VhostQuota;

// Decides when one connection may publish to a vhost that has the limit max_bytes.
//
// A full vhost blocks its publishers. But a worker's ack may follow its result on the same
// connection, so a worker has an allowance for each delivery that it holds, and a new one after
// each job that it has finished. A ceiling bounds what all workers can add in this way.
//
// Used on the connection's loop, by its PublishThrottle.
class VhostGate {
 public:
  // `is_blocked`: under an earlier limit. That lasts until the vhost has been counted.
  VhostGate(Connection& connection, std::shared_ptr<VhostQuota> quota, bool is_blocked);

  const VhostQuota& quota() const { return *quota_; }
  bool is_blocked() const { return is_blocked_; }
  // Brings is_blocked() up to date between publishes. True: it has changed.
  bool review(bool has_published);
  // Whether a new message may begin. Unless it is blocked, a connection that may not goes on soon.
  bool admit();
  void charge(std::uint64_t body_bytes);
  // The last message goes to so many queues.
  void charge_copies(std::size_t queues);
  // See PublishThrottle::credit_max().
  std::uint64_t credit_max(std::uint64_t message_bytes) const;

  // The client has rejected a delivery, which finishes a job as an ack does.
  void note_rejection() { ++rejections_; }
  // A blocked client may be about to consume, but that request follows the held publishes. If the
  // protocol finds it behind so many bytes, these pass, within a small budget.
  bool wants_look_ahead() const { return is_blocked_ && prelude_budget_ > 0; }
  void note_consumer_behind(std::size_t bytes);

 private:
  static constexpr std::int64_t kPreludeBytesMax = std::int64_t{256} << 10;

  // Whether the connection may publish although the vhost is full.
  bool is_exempt();
  void renew_allowance();
  std::int64_t allowance_per_job() const;
  std::int64_t ceiling() const;
  bool has_consumers() const;

  Connection& connection_;
  const std::shared_ptr<VhostQuota> quota_;
  // A connection that has waited may publish one message in a later round, so that none starves.
  std::optional<std::uint64_t> waits_since_round_;
  std::uint64_t last_body_bytes_ = 0;
  std::uint64_t rejections_ = 0;
  std::uint64_t finished_jobs_ = 0;  // at the last renew_allowance()
  // In bytes, while the vhost is full.
  std::int64_t allowance_ = 0;
  std::int64_t spent_ = 0;
  std::int64_t prelude_ = 0;
  std::int64_t prelude_budget_ = kPreludeBytesMax;
  bool is_blocked_;
};

}  // namespace leveret::server
