#pragma once

#include <string>

#include "config/model/definitions.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config {

inline constexpr const char* kDefaultUserName = "guest";

// Sets a kSaltedSha256 hash that is the same for the same user and password while this process
// runs. A new hash would look like a new password after a reload, and end the user's sessions.
void set_configured_password(const std::string& password, UserDefinition* user);

// The keys max_publish_rate and max_publish_bytes_rate of a user's or vhost's limits. Throws
// ConfigError.
PublishLimits read_publish_limits(const YamlFields& limits);

// One entry of users. The password is hashed here, so that no clear text outlives the file. Throws
// ConfigError.
UserDefinition read_user(const YamlValue& value);

// guest, password guest, administrator: whom RabbitMQ has, too, until told otherwise.
UserDefinition default_user();

}  // namespace leveret::config
