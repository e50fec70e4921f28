#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/model/access.h"

namespace leveret::server {

// What scopes such as "read:VHOST/NAME/KEY" allow in one vhost, as RabbitMQ reads them: the parts
// are percent-encoded, * stands for any text, and {vhost} for the vhost. A scope without
// KEY allows no routing key of a topic exchange. Immutable.
class ScopeRights final : public config::Rights {
 public:
  // Unless `client_id` is empty, it replaces {client_id} in NAME and KEY.
  ScopeRights(const std::vector<std::string>& scopes, const std::string& vhost,
              std::string_view client_id = "");

  // True if no scope names the vhost. The user may then not open it.
  bool empty() const { return grants_.empty(); }
  bool allows_resource(config::Access access, std::string_view kind,
                       std::string_view name) const override;
  bool allows_topic(config::Access access, std::string_view exchange,
                    std::string_view routing_key) const override;

 private:
  // The parts of a pattern between its stars. An empty list matches nothing.
  using Wildcard = std::vector<std::string>;
  struct Grant {
    config::Access access;
    Wildcard name;
    Wildcard key;
  };

  std::vector<Grant> grants_;
};

// Replaces each {name} in a scope with a pattern that matches exactly `value`.
void expand_in_scope(std::string& scope, std::string_view name, std::string_view value);

}  // namespace leveret::server
