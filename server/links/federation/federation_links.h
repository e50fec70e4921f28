#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/core/control/control.h"
#include "server/links/federation/federation_link.h"
#include "server/links/federation/vhost_plan.h"

namespace leveret::server {

// Keeps the federation links running that policies and parameters ask for. After a change, it plans
// the vhost again on the control loop, and applies the plan once that change is stored. A vhost
// without upstreams costs nothing.
class FederationLinks final : public Federation {
 public:
  // Before the loops run. It must exist until they have ended.
  FederationLinks(const LinkServices& services, Control& control);

  // On the control loop, after each change of the registry.
  void follow(const config::Catalog& catalog, const std::string& cluster_name);

  // Any thread.
  void set_running(bool running) override;
  std::vector<FederationLinkStatus> list() override;
  bool restart(const std::string& vhost, const std::string& id) override;
  // Some that were stopped are still forwarding their last messages.
  bool any_ending();

 private:
  using Link = std::shared_ptr<FederationLink>;
  using Links = std::map<std::string, Link>;  // by LinkPlan::key()

  bool is_outdated(const std::string& vhost, const VhostPlan& plan) const;
  void schedule_review();
  void review();
  void apply(const std::string& vhost, const VhostPlan& plan);
  Link start_link(const LinkPlan& link, const VhostPlan& plan) LV_REQUIRES(mutex_);
  void retire(const Link& link, bool is_removed) LV_REQUIRES(mutex_);
  std::vector<Link> all_links();

  const LinkServices services_;
  Control& control_;
  const std::size_t links_max_;
  const std::shared_ptr<LinkQueueUsers> queue_users_ = std::make_shared<LinkQueueUsers>();

  // Only the control loop uses these.
  config::Catalog catalog_;
  std::string cluster_name_;
  std::map<std::string, VhostPlan> plans_;  // of the vhosts that have upstreams
  bool all_outdated_ = false;
  bool in_review_ = false;  // from scheduling a review until its plans are applied
  MonotonicMs review_at_ = 0;

  Mutex mutex_;
  bool running_ LV_GUARDED_BY(mutex_) = false;
  std::map<std::string, Links> links_ LV_GUARDED_BY(mutex_);  // by vhost
  std::size_t link_count_ LV_GUARDED_BY(mutex_) = 0;
  std::vector<Link> ending_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
