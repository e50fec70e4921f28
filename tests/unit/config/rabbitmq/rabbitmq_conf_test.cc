#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "config/model/password.h"
#include "config/rabbitmq/erlang_config.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::config::rabbitmq_conf_test {
namespace {

TEST(RabbitmqConf, AnAuthServiceHasRabbitmqsDefaults) {
  const Settings settings = load_yaml(
                                "auth_backends.1 = http\nauth_http.user_path = http://a/u\n"
                                "auth_http.vhost_path = http://a/v\n"
                                "auth_http.resource_path = http://a/r\n",
                                "conf")
                                .settings;
  ASSERT_TRUE(settings.auth.http);
  EXPECT_FALSE(settings.auth.http->post);
  EXPECT_EQ(settings.auth.http->topic_url, "http://localhost:8000/auth/topic");
}

TEST(RabbitmqConf, OAuthKeysReachTheirSettings) {
  const Settings settings =
      load_yaml(
          "auth_backends.1 = oauth\nauth_oauth2.resource_server_id = mq\n"
          "auth_oauth2.jwks_uri = https://a/keys\nauth_oauth2.scope_prefix = ''\n"
          "auth_oauth2.issuer = https://a\nauth_oauth2.preferred_username_claims.10 = email\n"
          "auth_oauth2.preferred_username_claims.2 = name\n"
          "auth_oauth2.authorization_endpoint = https://a/in\n"
          "auth_oauth2.token_endpoint = https://a/token\nmanagement.oauth_enabled = true\n"
          "management.oauth_client_id = ui\nmanagement.login_session_timeout = 30\n",
          "conf")
          .settings;
  ASSERT_TRUE(settings.auth.oauth2 && settings.auth.oauth2->sign_on);
  const OAuthSettings& oauth = *settings.auth.oauth2;
  EXPECT_EQ(oauth.jwks_url, "https://a/keys");
  EXPECT_EQ(oauth.issuer, "https://a");
  EXPECT_EQ(oauth.scope_prefix, "");
  EXPECT_EQ(oauth.preferred_username_claims, (std::vector<std::string>{"name", "email"}));
  EXPECT_EQ(oauth.sign_on->client_id, "ui");
  EXPECT_EQ(settings.management.session_timeout_ms, 1'800'000);
}

TEST(RabbitmqConf, NoneClosesPlainListenersThatAreNamedToo) {
  const Settings settings = load_yaml(
                                "listeners.tcp.1 = 5672\nlisteners.tcp = none\n"
                                "listeners.ssl.1 = 5671\nssl_options.certfile = /c\n",
                                "conf")
                                .settings;
  EXPECT_EQ(settings.listeners, (std::vector<Listener>{{"*", 5671, true}}));
}

TEST(ConfiguredPasswords, KeepTheirHashAcrossLoadsButDifferBetweenUsers) {
  const std::string text = "users: [{name: a, password: same}, {name: b, password: same}]";
  const std::vector<UserDefinition> users = load_yaml(text, "f").definitions.users;
  EXPECT_EQ(users, load_yaml(text, "f").definitions.users);
  EXPECT_NE(users.at(0).password_hash, users.at(1).password_hash);
  EXPECT_TRUE(verify_password(users.at(0), "same"));
}

TEST(ErlangConfig, FindsKeysButNotCommentsStringsOrInnerTuples) {
  EXPECT_EQ(settings_of_erlang_file("[{rabbit, [{a, [{inner, $]}]}, % {b, 1}\n"
                                    "{'c', \"}\\\"]\"}]}, {other, [{d, [ ]}]}]."),
            (std::vector<ErlangSetting>{{"rabbit", "a"}, {"rabbit", "c"}, {"other", "d", true}}));
}

}  // namespace
}  // namespace leveret::config::rabbitmq_conf_test
