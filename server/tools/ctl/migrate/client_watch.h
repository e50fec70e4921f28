#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/tools/ctl/migrate/old_broker.h"

namespace leveret::ctl::migration {

// Counts the applications' connections to the old broker, and derives from them how many the
// migration may open. It needs no statistics. Functions throw Outage or Failure.
class ClientWatch {
 public:
  // Without statistics a connection has no name, so those of the shovels have to be subtracted.
  struct Shovels {
    std::map<std::string, std::int64_t> by_vhost;  // all that may have a connection
    std::int64_t uncertain = 0;                    // those of them that may have none
  };

  // The arguments must outlive this object.
  ClientWatch(const Settings& settings, OldBroker& old) : settings_(settings), old_(old) {}

  void read_limits();
  // Also closes the OldBroker's connections if applications need their places.
  void update(const Shovels& shovels);
  // After a time without updates, the quiet period has to start again.
  void start_over() { absent_since_.reset(); }

  std::int64_t count() const { return count_; }
  // No client was seen for the quiet period.
  bool have_left() const {
    return absent_since_ && counted_at_ >= *absent_since_ + settings_.quiet_period;
  }
  // A sentence about the clients. REQUIRES: count() > 0.
  std::string describe() const;
  // A sentence for a vhost in which the limits allow no shovel.
  std::string describe_limit(const std::string& vhost) const;

  bool may_connect(const std::string& vhost) const;
  // Whether the limits allow so many shovels, beside the OldBroker's connections.
  bool allows_shovels(const std::string& vhost, std::int64_t in_vhost, std::int64_t in_all) const;

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Limit {
    std::int64_t most = 0;
    std::int64_t share = INT64_MAX;  // of the migration
  };

  void count_clients(std::int64_t least, std::int64_t most);
  void share_limits(const Shovels& shovels, std::int64_t total);
  std::int64_t vhost_share(const std::string& vhost) const;
  std::int64_t user_share() const;

  const Settings& settings_;
  OldBroker& old_;
  std::int64_t count_ = 0;
  std::string examples_;
  std::optional<Time> absent_since_;
  Time counted_at_;
  std::map<std::string, Limit> vhost_limits_;  // by vhost
  std::map<std::string, Limit> user_limits_;   // of the migration's user, by key
};

}  // namespace leveret::ctl::migration
