#include "server/core/auth/login.h"

#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "config/yaml/yaml_loader.h"
#include "server/runtime/loop/system_clock.h"

namespace leveret::server {
namespace {

Login plain_login(const std::string& user, const std::string& password, bool from_loopback) {
  const Users users{
      std::make_shared<config::AccessTable>(config::load_yaml("", "test").definitions), {"guest"}};
  Peer peer;
  peer.is_loopback = from_loopback;
  return log_in(users, {user, password}, peer);
}

TEST(Login, NeedsTheUserItsPasswordAndForGuestThisHost) {
  EXPECT_TRUE(plain_login("guest", "guest", true).identity);
  EXPECT_FALSE(plain_login("guest", "guess", true).identity);
  EXPECT_FALSE(plain_login("ghost", "guest", true).identity);
  EXPECT_FALSE(plain_login("guest", "guest", false).identity);
}

TEST(Login, RepeatedFailuresWaitLongerAndLongerAndNobodyElseDoes) {
  const SystemClock clock;
  LoginAttempts attempts(clock);
  constexpr auto kAmqp = LoginAttempts::Protocol::kAmqp;
  for (const int delay : {0, 0, 0, 0, 0, 100, 200, 400, 800, 1600, 3000, 3000}) {
    EXPECT_EQ(attempts.note(kAmqp, "here", "app", false), delay);
  }
  EXPECT_EQ(attempts.note(kAmqp, "there", "app", true), 0);
  EXPECT_EQ(attempts.note(kAmqp, "here", "app", true), 200);
  EXPECT_EQ(attempts.note(kAmqp, "here", "app", true), 0);
}

}  // namespace

}  // namespace leveret::server
