#pragma once

#include <map>
#include <memory>
#include <string>

#include "server/core/control/vhost.h"
#include "server/links/federation/bound_from.h"
#include "server/links/federation/link_plan.h"

namespace leveret::server {

// The federation links that one vhost should have.
struct VhostPlan {
  exchange::RouteSnapshotRef routes;      // what the plan was made from
  std::map<std::string, LinkPlan> links;  // by LinkPlan::key()
  std::map<std::string, std::shared_ptr<const LinkBindings>> bindings;  // by federated exchange
};

// Visits every exchange and queue of the vhost. Bindings that have not changed are shared with
// `before`. For the control loop.
VhostPlan plan_vhost(Vhost& vhost, const config::Catalog& catalog, const std::string& cluster_name,
                     const VhostPlan& before);

}  // namespace leveret::server
