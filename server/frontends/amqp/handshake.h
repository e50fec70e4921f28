#pragma once

#include <string>
#include <string_view>

#include "protocol/connection_fsm.h"
#include "server/core/auth/login.h"

namespace leveret::server {

class Session;

// The methods of a session that concern its login: connection.start-ok, connection.open and
// connection.update-secret.
//
// Lifetime: a member of its session, and used on that session's loop.
class Handshake {
 public:
  Handshake(Session& session, protocol::ConnectionFsm& fsm) : session_(session), fsm_(fsm) {}

  // Before input is handled during the handshake. The TLS handshake is complete by then.
  void on_input();
  void log_in(std::string_view mechanism, std::string_view response);
  // May throw PermissionUnknown.
  void open_vhost(std::string_view vhost);
  void update_secret(std::string_view secret);

  const std::string& mechanism() const { return mechanism_; }
  // The client loses a confirm that arrives right after its publish.
  bool client_drops_early_confirms() const { return drops_early_confirms_; }
  // Whether the client is a federation link of Leveret or RabbitMQ.
  bool is_federation_link() const;

 private:
  void check_claim(const Claim& claim);
  void accept_login();
  void refuse_login(const std::string& reason);

  Session& session_;
  protocol::ConnectionFsm& fsm_;
  std::string mechanism_;
  bool has_seen_input_ = false;
  bool drops_early_confirms_ = false;
};

}  // namespace leveret::server
