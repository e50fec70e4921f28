#pragma once

#include "protocol/base/clock.h"

namespace leveret::server {

class SocketConnection;

// Ends a connection whose client has gone, is too slow, or holds memory that the broker needs. It
// also decides when a heartbeat is due. It runs on the connection's loop.
class SocketWatchdog {
 public:
  // Starts the handshake timeout.
  explicit SocketWatchdog(SocketConnection& connection);

  void note_read(MonotonicMs now) { last_read_ = now; }
  void note_write(MonotonicMs now) { last_write_ = now; }
  MonotonicMs idle_ms() const;
  void linger_until(MonotonicMs deadline) { deadline_ = deadline; }
  void adopt_deadline(const SocketWatchdog& other) { deadline_ = other.deadline_; }
  // See Connection::extend_deadlines().
  void extend_deadlines(MonotonicMs time);
  // Called twice a second.
  void check();

 private:
  MonotonicMs now() const;
  void check_handshake();
  bool has_requests_behind_login();
  void check_heartbeats();
  void check_memory();
  void close_for_unread_output(MonotonicMs unread_ms);

  SocketConnection& connection_;
  MonotonicMs deadline_;  // of the handshake, or of lingering
  MonotonicMs last_read_ = now();
  MonotonicMs last_write_ = now();
  int unread_bytes_ = 0;     // in the socket, at the last check while it was not read
  bool was_silent_ = false;  // at the last check during a long memory alarm
};

}  // namespace leveret::server
