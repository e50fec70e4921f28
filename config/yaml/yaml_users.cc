#include "config/yaml/yaml_users.h"

#include <array>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include "config/model/password.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_scalar.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"

namespace leveret::config {

namespace {

constexpr std::int64_t kUserLimitMax = 2147483647;
constexpr std::uint64_t kBytesRateMax = 1000000000000;

constexpr std::string_view kPassword = "password";
constexpr std::string_view kPasswordHash = "password_hash";
constexpr std::string_view kPasswordEnv = "password_env";
constexpr std::string_view kPasswordFile = "password_file";

// The clear text that is written in the file, or stands where it says. No message may show it.
std::string read_clear_text(const YamlValue& value, std::string_view key) {
  std::string result;
  if (key == kPasswordFile) {
    std::string error;
    const std::string path = value.path();
    result = read_secret_file(path, value.file(), &error);
    if (result.empty()) {
      value.fail("no password in '" + path + "': " + error + "; expected it in that file");
    }
  } else if (key == kPasswordEnv) {
    const std::string name = value.name();
    const char* variable = std::getenv(name.c_str());
    if (variable == nullptr) {
      if (const auto placeholder = ConfigCheck::placeholder(name)) return *placeholder;
      value.fail("environment variable '" + name + "' is not set; expected the password in it");
    }
    result = variable;
  } else {
    result = value.text();
  }
  if (result.empty()) value.fail("the password is empty; expected at least one byte");
  return result;
}

void read_password_hash(const YamlValue& hash, const std::optional<YamlValue>& algorithm,
                        UserDefinition* user) {
  if (algorithm) {
    constexpr auto kNames = std::to_array<std::string_view>(
        {kSaltedSha256, kSaltedSha512, "rabbit_password_hashing_md5", kPbkdf2});
    user->hashing_algorithm = kNames[algorithm->choice(kNames)];
  }
  user->password_hash = hash.text();
  // An empty hash is a user who cannot log in with a password.
  if (user->password_hash.empty() || ConfigCheck::is_placeholder(user->password_hash)) return;
  const auto error = check_password_hash(user->password_hash, user->hashing_algorithm);
  if (error) hash.fail(*error);
}

void read_password(const YamlFields& fields, UserDefinition* user) {
  std::optional<YamlValue> given;
  std::string_view given_key;
  int count = 0;
  for (const std::string_view key : {kPassword, kPasswordHash, kPasswordEnv, kPasswordFile}) {
    const auto value = fields.find(key);
    if (!value) continue;
    given = value;
    given_key = key;
    ++count;
  }
  if (count != 1) {
    fields.value().fail("user '" + user->name +
                        "' has no password or several; expected one of "
                        "password, password_hash, password_env, password_file");
  }
  const auto algorithm = fields.find("hashing_algorithm");
  user->hashing_algorithm = kSaltedSha256;
  if (given_key == kPasswordHash) {
    read_password_hash(*given, algorithm, user);
    return;
  }
  if (algorithm) algorithm->fail("is set without password_hash; expected both or none");
  set_configured_password(read_clear_text(*given, given_key), user);
}

}  // namespace

void set_configured_password(const std::string& password, UserDefinition* user) {
  constexpr std::size_t kSaltBytes = 4;  // of kSaltedSha256
  static const std::string kProcessKey = random_bytes(32);
  const std::string salt =
      sha256(kProcessKey + sha256(user->name) + password).substr(0, kSaltBytes);
  user->password_hash = encode_base64(salt + sha256(salt + password));
  user->hashing_algorithm = kSaltedSha256;
  user->password.text = password;
}

PublishLimits read_publish_limits(const YamlFields& limits) {
  // 0 would stop a publisher for good, without a word to it.
  PublishLimits result;
  result.max_rate = limits.limit_or("max_publish_rate", -1, -1, kUserLimitMax);
  if (result.max_rate == 0) {
    limits.require("max_publish_rate")
        .fail_expected("messages per second, at least 1, or -1 for no limit");
  }
  const auto rate = limits.find("max_publish_bytes_rate");
  if (rate && !rate->is_unlimited() && parse_integer(rate->text()) != -1) {
    result.max_bytes_rate = static_cast<std::int64_t>(rate->size(0, kBytesRateMax));
    if (result.max_bytes_rate == 0) {
      rate->fail_expected("a size per second, such as 1MB, or -1 for no limit");
    }
  }
  return result;
}

UserDefinition read_user(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kUser);
  UserDefinition user;
  user.name = fields.require("name").name();
  ConfigCheck::attempt([&] { read_password(fields, &user); });
  if (const auto tags = fields.find("tags")) user.tags = tags->names();
  if (const auto given = fields.find("limits")) {
    const YamlFields limits(*given, yaml_keys::kUserLimits);
    user.limits.max_connections = limits.limit_or("max_connections", -1, -1, kUserLimitMax);
    user.limits.max_channels = limits.limit_or("max_channels", -1, -1, kUserLimitMax);
    user.limits.publish = read_publish_limits(limits);
  }
  return user;
}

UserDefinition default_user() {
  UserDefinition user;
  user.name = kDefaultUserName;
  set_configured_password("guest", &user);
  user.tags = {"administrator"};
  user.built_in = true;
  return user;
}

}  // namespace leveret::config
