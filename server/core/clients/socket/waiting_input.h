#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/base/clock.h"

namespace leveret::server {

class SocketConnection;

// Looks after the requests of a connection that cannot be handled yet. During an alarm, it lets the
// protocol see what follows them. If the client hangs up, it decides how long they may still wait.
//
// Lifetime: a member of its connection, and used on that loop, but never within handle_input().
class WaitingInput {
 public:
  explicit WaitingInput(SocketConnection& connection) : connection_(connection) {}
  WaitingInput(const WaitingInput&) = delete;
  WaitingInput& operator=(const WaitingInput&) = delete;
  ~WaitingInput();

  // Called twice a second, and when input arrives behind a held publish. It may end the connection.
  void review();
  // An alarm holds more input back than SocketConnection::look_ahead() may see.
  bool is_out_of_sight() const { return is_out_of_sight_; }
  // Shows look_ahead() all that has arrived. For a connection that is about to end.
  void look_at_rest();

 private:
  void look_ahead(std::size_t bytes_max);
  void set_share(std::size_t bytes);
  void review_hang_up(bool is_blocked);
  void end_if_owner_of_queues();
  void give_up();

  SocketConnection& connection_;
  MonotonicMs give_up_at_ = 0;  // 0: the client has not hung up
  std::uint32_t share_ = 0;     // bytes of the budget for reading ahead
  bool is_out_of_sight_ = false;
  bool is_abandoned_ = false;  // counted among the blocked connections without a client
};

}  // namespace leveret::server
