#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "protocol/base/clock.h"
#include "server/core/auth/identity.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/loop/workers.h"

namespace leveret::server {

class ClientContext;
class Connection;

// Keeps the identity, the permissions and the rate limits in a connection's ClientContext current.
// It closes the connection when its login is no longer valid, and cancels the consumers whose queue
// the user may no longer read.
//
// Lifetime: a member of its connection, and used on that connection's loop.
class AccessMonitor {
 public:
  explicit AccessMonitor(Connection& connection) : connection_(connection) {}

  // The client has logged in with this token, or has replaced its token. `generation` is that of
  // the backend that has checked it; see backend_generation().
  void adopt_token(const Identity& holder, std::shared_ptr<const std::string> token,
                   std::uint64_t generation);
  // Before the vhost is opened.
  void load_rights(const std::string& vhost);
  // The loop has other users, permissions or rate limits now.
  void refresh();
  // Checks the expiry of a token, and asks the backend again if that is due.
  void on_tick();
  // Cancels the consumers whose queue the user may not read any more. Their unacknowledged messages
  // stay with the client. If the auth service has to be asked, that happens in the background.
  void review_consumers();

 private:
  ClientContext& client();
  void follow_backend();
  // Whether the directory, or its settings, have said something new since note_directory().
  bool has_directory_changed();
  void note_directory();
  // Replaces the rights, and with them what the auth service has answered.
  void renew_rights();
  // A user can lose the tag administrator while the permissions stay the same.
  void review_discarded_consumers();
  // Runs job() on one of the workers, and then() here if the connection is still open and has not
  // moved. Requests are handled meanwhile.
  template <typename Result>
  void recheck(Workers& workers, std::function<Result()> job,
               std::function<void(Connection&, const Result&)> then);
  void recheck_token(std::uint64_t generation);
  // REQUIRES: `queues` is sorted.
  void cancel_consumers_of(const std::vector<std::string>& queues);

  Connection& connection_;
  MonotonicMs rights_since_ = 0;
  // Kept so that it can be checked against a new configuration. Null: no token was presented.
  std::shared_ptr<const std::string> token_;
  std::uint64_t backend_generation_ = 0;  // that has checked the token, or that the rights ask
  std::uint64_t ldap_revision_ = 0;       // see LdapUser::revision()
  std::weak_ptr<Done> running_recheck_;   // expired unless recheck() is under way
};

}  // namespace leveret::server
