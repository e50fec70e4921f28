#pragma once

#include <cstdint>
#include <string>

#include "protocol/mqtt/decoder.h"
#include "server/frontends/mqtt/sessions/session_queue.h"

namespace leveret::server::mqtt {

class MqttConnection;
struct SessionState;

// The steps from CONNECT to CONNACK. Each either calls the next, waits for an answer, or ends the
// connection. The session is touched only after the client has passed every check.
//
// Lifetime: owned by its connection until CONNACK is written.
class ConnectSteps {
 public:
  // Copies the packet.
  ConnectSteps(MqttConnection& connection, SessionState& state, const protocol::mqtt::Frame& frame);

  void start();
  // After the move to the loop of the client id. Does nothing at other times.
  void go_on_at_home();
  // Takes the session from the connection that had the client id before, if it is still there.
  void end_predecessor();

 private:
  bool choose_client_id();
  void log_in();
  // Runs a step that checks permissions.
  void attempt(void (ConnectSteps::*step)());
  void open_vhost();
  void check_access();
  void drop_sys_will();
  void take_over();
  void await_predecessor(int polls_left);
  void open_stored_session();
  void on_session_opened(const SessionQueues& queues);
  void replace_will();
  void await_ledger();
  void impose_keep_alive(std::string* properties);
  void accept();

  MqttConnection& connection_;
  SessionState& state_;
  const std::string body_;
  const std::uint8_t flags_;
  protocol::mqtt::Connect packet_;  // views into body_
  SessionTerms terms_;
  ConnectionId predecessor_ = {};
  bool is_moving_ = false;
  bool session_present_ = false;
  int attempts_ = 0;
};

}  // namespace leveret::server::mqtt
