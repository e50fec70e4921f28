#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "server/core/clients/connection_state.h"
#include "server/frontends/amqp/channel.h"

namespace leveret::server {

// Owns the channels of one session, and does what concerns all of them: pending confirms and cancel
// notices.
//
// Lifetime: a member of its session, and used on that session's loop.
class ChannelTable {
 public:
  explicit ChannelTable(Session& session) : session_(session) {}

  Channel& open(ChannelId id);
  // The channel is destroyed in the next loop iteration, since its methods may still be running.
  void remove(ChannelId id);
  // For a session that is no longer open. Cancels all consumers and requeues what is
  // unacknowledged. Adds the loops that it has sent something to.
  void release_all(std::set<std::uint16_t>* loops);
  // After release_all().
  void clear() { channels_.clear(); }

  // Null: there is none.
  Channel* find(ChannelId id) const {
    const auto at = channels_.find(id.value);
    return at == channels_.end() ? nullptr : at->second.get();
  }
  // Null: it is gone, even if there is a later channel with its number.
  Channel* find(const ChannelAddress& address) const {
    Channel* channel = find(address.channel);
    return channel != nullptr && channel->generation() == address.generation ? channel : nullptr;
  }
  std::vector<ChannelState> report();
  std::vector<ConsumerState> consumers() const;

  // The channel has confirms to write at the end of the loop iteration.
  void mark_confirms(Channel& channel);
  // See Publisher::write_confirms().
  void write_confirms(bool all);

  void notify_cancelled(const CancelMail& mail);
  // Between these two calls the client is not told of cancelled consumers. Clients that wait for an
  // answer take such a notice for a failure.
  void hold_cancel_notices() { held_notices_.emplace(); }
  void release_cancel_notices();

  // See Channel::is_quiet().
  bool are_quiet() const;
  std::uint64_t incomplete_bytes() const;
  // Around a move of the session. REQUIRES: are_quiet().
  void leave_loop();
  void join_loop();

 private:
  Session& session_;
  boost::unordered_flat_map<std::uint16_t, std::unique_ptr<Channel>> channels_;
  std::uint32_t last_generation_ = 0;
  std::vector<ChannelAddress> confirming_;
  std::optional<std::vector<CancelMail>> held_notices_;
};

}  // namespace leveret::server
