#pragma once

#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "server/core/control/registry.h"
#include "server/links/shovels/shovel.h"
#include "server/links/shovels/stopped_shovels.h"

namespace leveret::server {

// Keeps one Shovel running for each parameter of that component. Any thread.
class Shovels {
 public:
  static constexpr std::size_t kMost = 1000;

  // The users are replaced before each call of follow(). The link loops must be stopped before this
  // object is destroyed.
  Shovels(const LinkServices& services, Registry& registry,
          const config::StoredDefinitions& stored);

  // None runs before this is set.
  void set_running(bool running);
  // Starts no further shovel, and stops those that can have their source on another broker.
  void keep_only_local_sources();
  // Starts and stops shovels as the registry has them now.
  void follow();
  // These two block until the new state is stored, and throw std::runtime_error if that fails.
  // False: there is no such shovel.
  bool restart(const std::string& vhost, const std::string& name);
  // Drains the shovel. It stays stopped until it is restarted or changed. Throws
  // std::invalid_argument if the shovel is stuck, and its remote backlog would be deleted.
  bool stop(const std::string& vhost, const std::string& name);
  // Some that were stopped are still waiting for their last confirms.
  bool any_ending();
  // The queues that those use; see shovel_queues.h.
  std::set<std::string> queues_of_ending();
  // A clause that names a shovel whose backlog on another broker would be lost if this one stopped
  // now. Empty if there is none.
  std::string endangered_backlog();
  std::vector<std::shared_ptr<const Shovel>> list();

 private:
  void retire(const std::shared_ptr<Shovel>& shovel) LV_REQUIRES(mutex_);
  void start_missing(const config::Catalog& catalog) LV_REQUIRES(mutex_);
  void await_stored(std::future<std::string> failure) const;
  void forget(const config::ParameterDefinition& done);

  const LinkServices services_;
  Registry& registry_;
  Mutex mutex_;
  bool running_ LV_GUARDED_BY(mutex_) = false;
  bool only_local_sources_ LV_GUARDED_BY(mutex_) = false;
  bool all_stopped_ LV_GUARDED_BY(mutex_) = false;  // see config::are_links_stopped()
  StoppedShovels stopped_ LV_GUARDED_BY(mutex_);
  std::map<config::CatalogKey, std::shared_ptr<Shovel>> shovels_ LV_GUARDED_BY(mutex_);
  std::map<config::CatalogKey, std::shared_ptr<SavedPosition>> positions_ LV_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<Shovel>> ending_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
