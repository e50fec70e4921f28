#include "server/auth/login.h"

#include <algorithm>

#include "config/password.h"
#include "protocol/sasl.h"

namespace leveret::server {

Login log_in(const Users& users, const std::string& mechanism, std::string_view response,
             bool from_loopback) {
  using Outcome = Login::Outcome;
  if (mechanism != "PLAIN" && mechanism != "AMQPLAIN") {
    return {Outcome::kUnknownMechanism, "", "unknown authentication mechanism '" + mechanism + "'"};
  }
  const auto credentials =
      mechanism == "PLAIN" ? protocol::parse_plain(response) : protocol::parse_amqplain(response);
  if (!credentials) return {Outcome::kMalformed, "", "invalid " + mechanism + " response"};
  const std::string& name = credentials->user;
  const config::UserDefinition* user = users.table->find_user(name);
  if (user == nullptr) {
    config::verify_nothing(credentials->password);
    return {.reason = "unknown user '" + name + "'"};
  }
  if (!config::verify_password(*user, credentials->password)) {
    return {.reason = "wrong password of user '" + name + "'"};
  }
  const std::vector<std::string>& local = users.loopback_only;
  if (!from_loopback && std::find(local.begin(), local.end(), name) != local.end()) {
    return {.reason = "user '" + name + "' can only connect via localhost"};
  }
  return {Outcome::kAccepted, name};
}

}  // namespace leveret::server
