#pragma once

#include <atomic>
#include <chrono>
#include <string>

#include "config/model/shovel_settings.h"
#include "server/links/shovels/link.h"
#include "server/links/shovels/outbox.h"
#include "server/links/shovels/source.h"
#include "server/runtime/loop/latest.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// Moves the messages of one shovel. Used by one thread, which it blocks.
//
// Every return of a message to a quorum queue counts toward its delivery limit. So the two ends
// fail and reconnect independently, and these rules hold:
// - A message is acknowledged only after the destination has confirmed it.
// - A failure of the destination neither closes the source nor gives messages back.
// - A consumer starts only when the destination is open and has confirmed all held messages.
class Transfer {
 public:
  struct Condition {
    const char* state = "starting";  // or "running", "blocked", "terminated"
    std::string reason = {};         // of "blocked" and "terminated"
  };

  // All arguments must outlive this object.
  Transfer(Loops& loops, const Latest<Users>& users, const config::ParameterDefinition& definition,
           const config::ShovelSettings& settings, SavedPosition& position,
           ShovelProgress& progress);

  // Does the work that is due, and returns whether there may be more right now. `rights_changed`
  // is cleared when the permissions have been checked again.
  bool step(std::atomic<bool>& rights_changed);
  // Waits for the sockets, a quarter of a second at most.
  void wait();
  // From now on step() takes no new messages, and forwards those that the source has sent.
  void drain() { draining_ = true; }
  // After drain(): close() would return no message to the source.
  bool is_drained() const {
    return outbox_.size() == 0 && (!source_.is_subscribed() || source_.is_cancelled());
  }
  // Waits briefly for the last confirms, closes both ends, and stores the position.
  void close();

  Condition condition();
  const Url& source_uri() const { return source_link_.uri(); }
  const Url& destination_uri() const { return destination_link_.uri(); }

 private:
  using Time = std::chrono::steady_clock::time_point;

  AmqpClient open_end(const Url& uri, const std::atomic<bool>& give_up, bool is_destination) const;
  void check_rights(std::atomic<bool>& rights_changed);
  bool read_destination();
  void write_destination();
  void fail_destination(const std::string& why);
  bool read_source();
  void take_deliveries(AmqpClient& client);
  bool wants_more() const;
  std::string stamp() const;

  Loops& loops_;
  const Latest<Users>& users_;
  const config::ParameterDefinition& definition_;
  const config::ShovelSettings& settings_;
  ShovelProgress& progress_;
  ShovelSource source_;
  ShovelOutbox outbox_;
  std::string granted_;      // the last result of ShovelRights::check()
  std::string not_allowed_;  // why that check has failed, or empty
  bool asks_auth_service_ = false;
  bool draining_ = false;
  Time check_rights_at_, save_at_;
  // Last, because their threads use the members above.
  ShovelLink source_link_;
  ShovelLink destination_link_;
};

}  // namespace leveret::server
