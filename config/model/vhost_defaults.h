#pragma once

#include <string>
#include <vector>

#include "config/model/definitions.h"
#include "config/model/pattern.h"

namespace leveret::config {

struct Catalog;

// What a vhost gets when it is created: RabbitMQ's default_limits, default_policies and
// default_users. Nothing that exists is replaced. Any thread.
struct VhostDefaults {
  struct ForLimits {
    Pattern vhosts;
    VhostLimits limits;
  };
  struct ForPolicy {
    Pattern vhosts;
    PolicyDefinition policy;  // an operator policy
  };
  struct ForUser {
    Pattern vhosts;
    UserDefinition user;
    PermissionDefinition permission;
  };

  // Sets the limits that the vhost lacks, from the first entry that matches.
  void add_limits(VhostDefinition* vhost) const;
  // Applies everything to the vhosts of *catalog that `before` lacks.
  void add_to_new_vhosts(const Catalog& before, Catalog* catalog) const;

  std::vector<ForLimits> limits;
  std::vector<ForPolicy> policies;
  std::vector<ForUser> users;
};

}  // namespace leveret::config
