#pragma once

#include <optional>
#include <string>

#include "protocol/stomp/negotiation.h"
#include "server/core/auth/login.h"
#include "server/frontends/stomp/common.h"

namespace leveret::server::stomp {

// From the first frame to an open vhost. It is a member of its session, and used on that loop.
class StompHandshake {
 public:
  explicit StompHandshake(StompSession& session) : session_(session) {}

  // For a frame that comes before the connection is open.
  Handled on_frame(const wire::Frame& frame);

  const wire::Agreement& agreement() const { return agreement_; }
  // The name of the SASL mechanism that does the same as this login.
  const char* mechanism() const { return mechanism_; }
  // The client has sent no CONNECT frame.
  bool is_implicit() const { return is_implicit_; }
  // Unique among all connections. It is empty until the vhost is open.
  const std::string& session_name() const { return session_name_; }

 private:
  // The login of a client that sends no credentials. Empty: the settings allow none.
  std::optional<Claim> default_claim();
  void log_in(const Claim& claim, const std::string& vhost, bool answers);
  void open_vhost(const std::string& vhost, bool answers);
  void send_connected();

  StompSession& session_;
  wire::Agreement agreement_;
  const char* mechanism_ = "PLAIN";
  std::string session_name_;
  bool is_implicit_ = false;
};

}  // namespace leveret::server::stomp
