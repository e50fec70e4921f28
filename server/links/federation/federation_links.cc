#include "server/links/federation/federation_links.h"

#include <algorithm>
#include <ctime>
#include <fmt/format.h>
#include <functional>
#include <stdexcept>
#include <sys/resource.h>
#include <utility>

#include "server/links/federation/queue_demand.h"

namespace leveret::server {
namespace {

// A link has three sockets. Half of the open files are left to clients and the store.
std::size_t federation_links_max() {
  constexpr rlim_t kLinksMax = 10'000;
  rlimit files{};
  return ::getrlimit(RLIMIT_NOFILE, &files) == 0 ? std::min(kLinksMax, files.rlim_cur / 6)
                                                 : kLinksMax;
}

std::string link_queue_place(const LinkPlan& plan) {
  const Url& uri = plan.settings().uris.front();
  return "'" + plan.link_queue(config::vhost_of(uri)) + "' on " + uri.shown();
}

// An upstream with another name may have the same URI.
bool is_link_queue_reused(const LinkPlan& removed, const VhostPlan& plan) {
  const std::string first = removed.key().substr(0, removed.key().find('\0') + 1);
  for (auto at = plan.links.lower_bound(first);
       at != plan.links.end() && at->first.starts_with(first); ++at) {
    if (link_queue_place(at->second) == link_queue_place(removed)) return true;
  }
  return false;
}

void warn_if_link_queue_moves(const LinkPlan& before, const LinkPlan& after) {
  if (before.is_queue() || link_queue_place(before) == link_queue_place(after)) return;
  log_of(LogArea::kFederation)
      .warn("{}: the link now uses the queue {}; if {} is another queue, delete it there",
            after.description(), link_queue_place(after), link_queue_place(before));
}

}  // namespace

FederationLinks::FederationLinks(const LinkServices& services, Control& control)
    : services_(services), control_(control), links_max_(federation_links_max()) {
  for (std::uint16_t i = 0; i < services.loops.count(); ++i)
    services.loops.at(i).add_part<QueueDemand>(services.loops.at(i));
  control.loop.at(Step::kEnd, [this] { schedule_review(); });
}

void FederationLinks::follow(const config::Catalog& catalog, const std::string& cluster_name) {
  each_difference(catalog_.parameters, catalog.parameters,
                  [this](const config::CatalogKey& key, const auto*, const auto*) {
                    if (key[1] == config::ParameterDefinition::kUpstream)
                      plans_.try_emplace(key[0]);
                  });
  catalog_ = catalog;
  cluster_name_ = cluster_name;
  all_outdated_ = true;
  for (const Link& link : all_links()) link->note_rights_changed();
}

void FederationLinks::set_running(bool running) {
  const Lock lock(mutex_);
  running_ = running;
  if (running) return control_.loop.post([this](Loop&) { all_outdated_ = true; });
  for (const auto& [vhost, links] : links_) {
    for (const auto& [key, link] : links) retire(link, /*is_removed=*/false);
  }
  links_.clear();
}

bool FederationLinks::is_outdated(const std::string& vhost, const VhostPlan& plan) const {
  Vhost* found = control_.vhosts.find(vhost);
  return all_outdated_ || plan.routes != (found == nullptr ? nullptr : found->routes.snapshot());
}

void FederationLinks::schedule_review() {
  if (in_review_ || !control_.sweep.is_done()) return;
  in_review_ = std::any_of(plans_.begin(), plans_.end(),
                           [this](const auto& it) { return is_outdated(it.first, it.second); });
  if (in_review_)
    control_.loop.call_at(std::max(review_at_, control_.loop.now()), [this](Loop&) { review(); });
}

void FederationLinks::review() {
  // A mix of old policies and new upstreams could remove a link and its backlog.
  if (!control_.sweep.is_done()) {
    in_review_ = false;
    return;
  }
  // Not the elapsed time, or a short stall of the machine would hold back changes for seconds.
  const auto cpu_time = [] {
    timespec used{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
  };
  const auto began_at = cpu_time();
  std::vector<std::string> changed;
  for (auto& [name, plan] : plans_) {
    if (!is_outdated(name, plan)) continue;
    Vhost* vhost = control_.vhosts.find(name);
    plan = vhost == nullptr ? VhostPlan() : plan_vhost(*vhost, catalog_, cluster_name_, plan);
    changed.push_back(name);
  }
  all_outdated_ = false;
  // In a large vhost that keeps changing, planning takes about a twentieth of the loop's time.
  const auto pause = std::chrono::ceil<std::chrono::milliseconds>(20 * (cpu_time() - began_at));
  review_at_ = control_.loop.now() + std::min<MonotonicMs>(pause.count(), 5000);
  const auto stored = [this, changed] {
    in_review_ = false;
    for (const std::string& name : changed) {
      apply(name, plans_.at(name));
      if (plans_.at(name).links.empty() &&
          catalog_.parameters.starting_with({name, config::ParameterDefinition::kUpstream}, 2)
              .empty())
        plans_.erase(name);
    }
  };
  // A deletion that is rolled back must not have removed a link and its backlog.
  control_.turn.wait_here(stored, [this](const protocol::AmqpError&) {
    in_review_ = false;
    all_outdated_ = true;
  });
}

void FederationLinks::apply(const std::string& vhost, const VhostPlan& plan) {
  const Lock lock(mutex_);
  if (!running_) return;
  std::erase_if(ending_, std::mem_fn(&FederationLink::has_ended));
  Links& links = links_[vhost];
  for (auto at = links.begin(); at != links.end();) {
    const LinkPlan& present = at->second->plan();
    const auto wanted = plan.links.find(at->first);
    const bool is_removed = wanted == plan.links.end();
    if (!is_removed && wanted->second == present) {
      if (!present.is_queue()) at->second->set_bindings(plan.bindings.at(present.name));
      ++at;
      continue;
    }
    if (!is_removed) warn_if_link_queue_moves(present, wanted->second);
    retire(at->second, is_removed && !is_link_queue_reused(present, plan));
    at = links.erase(at);
  }
  try {
    for (const auto& [key, link] : plan.links) {
      if (!links.contains(key)) links.emplace(key, start_link(link, plan));
    }
  } catch (const std::runtime_error& error) {
    log_of(LogArea::kFederation)
        .error("{} federation links in vhost '{}' cannot start: {}",
               plan.links.size() - links.size(), vhost, error.what());
  }
  if (links.empty()) links_.erase(vhost);
}

FederationLinks::Link FederationLinks::start_link(const LinkPlan& link, const VhostPlan& plan) {
  if (link_count_ >= links_max_) {
    throw std::runtime_error(fmt::format(
        "this broker runs {} links at most; narrow the policy, or check the limit of open files",
        links_max_));
  }
  std::vector<Link> predecessors;
  for (const Link& old : ending_) {
    if (old->plan().name == link.name && old->plan().vhost == link.vhost)
      predecessors.push_back(old);
  }
  auto started = std::make_shared<FederationLink>(services_, link, std::move(predecessors));
  if (link.is_queue()) {
    control_.loop.send(link.queue_id.loop, Task([id = link.queue_id, inputs = started->inputs(),
                                                 waker = started->waker()](Loop& home) {
                         home.part<QueueDemand>().watch(id, inputs, waker);
                       }));
  } else {
    started->inputs()->queue_users = queue_users_;
    started->set_bindings(plan.bindings.at(link.name));
  }
  started->waker().tasks->start(started);
  ++link_count_;
  return started;
}

void FederationLinks::retire(const Link& link, bool is_removed) {
  link->stop(is_removed);
  ending_.push_back(link);
  --link_count_;
}

std::vector<FederationLinks::Link> FederationLinks::all_links() {
  const Lock lock(mutex_);
  std::vector<Link> all;
  for (const auto& [vhost, links] : links_) {
    for (const auto& [key, link] : links) all.push_back(link);
  }
  return all;
}

std::vector<FederationLinkStatus> FederationLinks::list() {
  std::vector<FederationLinkStatus> statuses;
  for (const Link& link : all_links()) statuses.push_back(link->status());
  return statuses;
}

bool FederationLinks::restart(const std::string& vhost, const std::string& id) {
  for (const Link& link : all_links()) {
    if (link->id() != id || link->plan().vhost != vhost) continue;
    link->restart();
    return true;
  }
  return false;
}

bool FederationLinks::any_ending() {
  const Lock lock(mutex_);
  return !std::all_of(ending_.begin(), ending_.end(), std::mem_fn(&FederationLink::has_ended));
}

}  // namespace leveret::server
