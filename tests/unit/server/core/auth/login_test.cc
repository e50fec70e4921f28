#include "server/core/auth/login.h"

#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "config/model/password.h"
#include "config/yaml/yaml_loader.h"
#include "server/runtime/loop/system_clock.h"
#include "tests/sim/sim_clock.h"

namespace leveret::server::login_test {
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

TEST(PasswordChecks, TakeARetryForAGuessOnlyIfItHasAnotherPassword) {
  sim::SimClock clock;
  PasswordChecks checks(clock, 2);
  const config::UserDefinition user{"app", config::hash_password("right"), "", {}, {}};
  const auto give_up = [&](const char* host, const char* password) {
    EXPECT_THROW(checks.verify(user, password, {host, [] { return true; }}), LoginBusy);
  };
  // Only first tries are counted.
  for (const char* password : {"right", "right", "right"}) give_up("device", password);
  EXPECT_EQ(checks.load().dropped, 3U);
  for (const char* password : {"wrong", "right", "right"}) give_up("guesser", password);
  EXPECT_EQ(checks.load().dropped, 4U);

  EXPECT_TRUE(checks.verify(user, "right", {"elsewhere"}));
  EXPECT_TRUE(checks.remembered(user, "right", "device").value_or(false));
  EXPECT_FALSE(checks.remembered(user, "right", "guesser").has_value());
  clock.advance(300'000);
  EXPECT_EQ(checks.load().dropped, 0U);
}

}  // namespace

}  // namespace leveret::server::login_test
