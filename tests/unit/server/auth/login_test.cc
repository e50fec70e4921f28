#include "server/auth/login.h"

#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "config/yaml_loader.h"

namespace leveret::server {
namespace {

Login plain_login(const std::string& user, const std::string& password, bool from_loopback) {
  const Users users{
      std::make_shared<config::AccessTable>(config::load_yaml("", "test").definitions), {"guest"}};
  return log_in(users, "PLAIN", '\0' + user + '\0' + password, from_loopback);
}

TEST(Login, NeedsTheUserItsPasswordAndForGuestThisHost) {
  EXPECT_EQ(plain_login("guest", "guest", true).outcome, Login::Outcome::kAccepted);
  for (const Login& login :
       {plain_login("guest", "guess", true), plain_login("ghost", "guest", true),
        plain_login("guest", "guest", false)}) {
    EXPECT_EQ(login.outcome, Login::Outcome::kRefused) << login.reason;
    EXPECT_EQ(login.user, "");
  }
}

TEST(Login, TellsAMistakeOfTheClientFromARefusal) {
  EXPECT_EQ(log_in({}, "CRAM-MD5", "", true).outcome, Login::Outcome::kUnknownMechanism);
  EXPECT_EQ(log_in({}, "PLAIN", "guest", true).outcome, Login::Outcome::kMalformed);
}

}  // namespace

}  // namespace leveret::server
