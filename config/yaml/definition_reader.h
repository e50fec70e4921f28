#pragma once

#include <optional>
#include <string>

#include "config/model/definitions.h"
#include "config/model/link_sections.h"
#include "config/yaml/yaml_reader.h"
#include "protocol/amqp_error.h"

namespace leveret::config {

// Reads and checks one item of a section of definitions, and fills in the defaults. The
// configuration and imports both use it, and each says in a subclass what an item may refer to.
// Users need no such context: see read_user() in yaml_users.h.
//
// All functions throw ConfigError.
class DefinitionReader {
 public:
  virtual ~DefinitionReader() = default;

  static VhostDefinition read_vhost(const YamlValue& item);
  static VhostLimits read_vhost_limits(const YamlValue& limits);
  PermissionDefinition read_permission(const YamlValue& item) const;
  TopicPermissionDefinition read_topic_permission(const YamlValue& item) const;
  PolicyDefinition read_policy(const YamlValue& item, bool of_operator) const;
  ExchangeDefinition read_exchange(const YamlValue& item) const;
  QueueDefinition read_queue(const YamlValue& item) const;
  BindingDefinition read_binding(const YamlValue& item) const;
  ParameterDefinition read_link_parameter(const YamlValue& item, const LinkSection& section) const;

 protected:
  // Null: there is no such vhost.
  virtual const VhostDefinition* find_vhost(const std::string& name) const = 0;
  virtual bool has_user(const std::string& name) const = 0;
  virtual bool has_queue(const std::string& vhost, const std::string& name) const = 0;
  // Returns null if there is no such exchange. It is not called for the predeclared amq.*
  // exchanges.
  virtual const ExchangeDefinition* find_exchange(const std::string& vhost,
                                                  const std::string& name) const = 0;
  // Is called for an invalid value that earlier releases accepted and ignored. True: the item is
  // read without that value. False: the item is refused.
  virtual bool tolerates(const YamlValue& /*value*/, const std::string& /*problem*/) const {
    return false;
  }

 private:
  // Removes the argument that the error names, if tolerates() allows that.
  bool drop_invalid_argument(const YamlFields& fields, const protocol::AmqpError& error,
                             QueueDefinition* queue) const;
  std::string vhost_of(const YamlFields& fields) const;
  std::string user_of(const YamlFields& fields) const;
  void check_binding(const YamlFields& fields, const BindingDefinition& binding) const;
};

}  // namespace leveret::config
