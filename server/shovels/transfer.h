#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "config/shovel_settings.h"
#include "server/client/amqp_client.h"

namespace leveret::server {

// How far a shovel has come, through all of its connections. Any thread may read it.
struct ShovelProgress {
  std::atomic<std::uint64_t> forwarded{0};
  std::atomic<std::uint64_t> pending{0};   // published, and not confirmed
  std::atomic<std::int64_t> remaining{0};  // as ShovelSettings::delete_after
  std::atomic<bool> blocked{false};
};

// Moves messages between two open connections. After a failure, which is thrown, the source
// delivers again what was not acknowledged: on-confirm loses nothing, and may duplicate what was
// under way.
class Transfer {
 public:
  // Declares what is missing, and begins to consume. `stamp`: an entry for the header x-shovelled.
  Transfer(const config::ShovelSettings& settings, AmqpClient& source, AmqpClient& destination,
           std::string stamp, ShovelProgress& progress);

  // Returns when none remain, or soon after `stop`.
  void run(const std::atomic<bool>& stop);

 private:
  using Ack = config::ShovelSettings::Ack;

  bool wants_more() const {
    return progress_.remaining < 0 || progress_.remaining > std::ssize(unconfirmed_);
  }
  void step(bool takes_more);
  void forward(const AmqpClient::Event& event);
  std::string changed_properties(std::string_view encoded) const;
  void take_outcome(const AmqpClient::Event& event);
  void settle(std::uint64_t tag, bool multiple, bool accepted);
  void count_forwarded(std::int64_t messages);

  const config::ShovelSettings& settings_;
  AmqpClient& source_;
  AmqpClient& destination_;
  const std::string stamp_;
  ShovelProgress& progress_;
  // A destination that refuses, such as a full queue, is not asked again at once.
  std::chrono::steady_clock::time_point rests_until_;
  std::uint64_t published_ = 0;
  std::map<std::uint64_t, std::uint64_t> unconfirmed_;  // number of the publish: delivery tag
};

}  // namespace leveret::server
