#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "config/model/catalog.h"
#include "protocol/base/mutex.h"
#include "server/core/control/requests.h"
#include "server/core/counters/object_account.h"

namespace leveret::server {

// Counts the connections of clients against the limits of the broker, their vhost and their user.
//
// Any thread may call anything, so that a login need not wait for the control loop.
class ConnectionLimits {
 public:
  struct Answer {
    ErrorResult error;  // the refusal
    // How many channels the user has open, for its sessions to count.
    std::shared_ptr<std::atomic<std::int64_t>> user_channels;
    std::shared_ptr<ObjectAccount> account = {};  // of the vhost
  };

  explicit ConnectionLimits(ObjectAccounts& accounts) : accounts_(accounts) {}

  // `connection_max`: of the whole broker; 0: no limit.
  void set(std::uint32_t connection_max, const config::Catalog& catalog);
  // Counts the connection, or refuses it. A sole_id that is in use gives kResourceLocked.
  Answer admit(const ConnectionInfo& info);
  // The same for other loops than the control loop. They get no refusal, because the control loop
  // may still have to release a closed connection. Empty: ask that loop.
  std::optional<Answer> try_admit(const ConnectionInfo& info);
  void release(const ConnectionInfo& info);

 private:
  struct UserCounts {
    std::size_t connections = 0;
    std::shared_ptr<std::atomic<std::int64_t>> channels =
        std::make_shared<std::atomic<std::int64_t>>(0);
  };

  Answer check_and_count(const ConnectionInfo& info) LV_REQUIRES(mutex_);

  ObjectAccounts& accounts_;
  Mutex mutex_;
  std::uint32_t connection_max_ LV_GUARDED_BY(mutex_) = 0;
  config::Keyed<config::UserDefinition> users_ LV_GUARDED_BY(mutex_);
  config::Keyed<config::VhostDefinition> vhosts_ LV_GUARDED_BY(mutex_);
  std::size_t count_ LV_GUARDED_BY(mutex_) = 0;
  std::unordered_map<std::string, UserCounts> user_counts_ LV_GUARDED_BY(mutex_);
  // The vhost and the ConnectionInfo::sole_id.
  std::set<std::pair<std::string, std::string>> sole_ids_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
