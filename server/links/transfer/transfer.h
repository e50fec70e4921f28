#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/links/transfer/link.h"
#include "server/links/transfer/link_source.h"
#include "server/links/transfer/outbox.h"
#include "server/links/transfer/rights_watch.h"

namespace leveret::server {

// Moves the messages of one shovel or federation link. Used on the link's loop; nothing here waits.
//
// Every return of a message to a quorum queue counts toward its delivery limit. So the two ends
// fail and reconnect independently, and these rules hold:
// - A message is acknowledged only after the destination has confirmed it.
// - A failure of the destination neither closes the source nor gives messages back.
// - A consumer starts only when the destination is open and has confirmed all held messages,
//   apart from those that are too large for it.
class Transfer {
 public:
  struct Condition {
    const char* state = "starting";  // or "running", "blocked", "terminated"
    std::string reason = {};         // of "blocked" and "terminated"
  };

  // All arguments must outlive this object.
  Transfer(const LinkContext& context, LinkSource& source, RightsWatch& rights,
           ShovelProgress& progress);

  // See LinkTask::step().
  LinkTime step();
  // Takes no new messages, and forwards those that the source has sent for up to `drain_time`. Then
  // it waits briefly for the last confirms and closes both ends. The earliest limit applies.
  void stop(std::chrono::seconds drain_time = {});
  bool is_stopping() const { return stop_at_ != LinkTime::max(); }
  bool has_stopped() const { return phase_ == Phase::kStopped; }
  // Connects to the source again, and keeps the held messages.
  void reconnect();
  void reconnect_destination();

  Condition condition() const;
  const LinkEnd& source_end() const { return source_link_; }
  const LinkEnd& destination_end() const { return destination_link_; }

 private:
  // A change of the rights takes the same way as stop(), and then returns to kMoving.
  enum class Phase : std::uint8_t { kMoving, kLastConfirms, kLastRequests, kClosing, kStopped };

  // These return whether there may be more to do right now.
  bool move_messages();
  bool continue_close();
  bool read_destination();
  bool read_source();

  // Closes what a change of the rights affects. False: there was no such change.
  bool follow_rights();
  void enter(Phase phase);
  void write_destination();
  void fail_destination(const std::string& why);
  void forget_source();
  void steer_source(AmqpClient& client);
  void take_deliveries(AmqpClient& client);
  void take_draft(AmqpClient& client, const protocol::BasicDeliver& method);
  bool wants_more() const;
  std::string stamp() const;

  const LinkContext& context_;
  const config::ShovelSettings& settings_;
  ShovelProgress& progress_;
  LinkSource& source_;
  RightsWatch& rights_;
  ShovelOutbox outbox_;
  LinkEnd source_link_;
  LinkEnd destination_link_;
  Phase phase_ = Phase::kMoving;
  bool is_drained_ = false;  // when kMoving ended, nothing was held and nothing could arrive
  LinkTime stop_at_ = LinkTime::max();
  LinkTime phase_ends_at_, save_at_, source_due_at_;
};

}  // namespace leveret::server
