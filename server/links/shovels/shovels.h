#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "server/core/control/registry.h"
#include "server/links/shovels/shovel.h"

namespace leveret::server {

// Keeps one Shovel running for each parameter of that component. Any thread; nothing here blocks.
class Shovels {
 public:
  static constexpr std::size_t kMost = 1000;

  // The users are replaced before each call of follow(). The link loops must be stopped before this
  // object is destroyed.
  Shovels(const LinkServices& services, Registry& registry, ShovelPositions positions);

  // None runs before this is set.
  void set_running(bool running);
  // Starts and stops shovels as the registry has them now.
  void follow();
  // False: there is none.
  bool restart(const std::string& vhost, const std::string& name);
  // Drains the shovel. It stays stopped until it is restarted or changed, or the broker restarts.
  // False: there is none.
  bool stop(const std::string& vhost, const std::string& name);
  // Some that were stopped are still waiting for their last confirms.
  bool any_ending();
  std::vector<std::shared_ptr<const Shovel>> list();

 private:
  void retire(const std::shared_ptr<Shovel>& shovel) LV_REQUIRES(mutex_);
  void start_missing(const config::Catalog& catalog) LV_REQUIRES(mutex_);
  void forget(const config::ParameterDefinition& done);

  const LinkServices services_;
  Registry& registry_;
  Mutex mutex_;
  bool running_ LV_GUARDED_BY(mutex_) = false;
  std::map<config::CatalogKey, std::shared_ptr<Shovel>> shovels_ LV_GUARDED_BY(mutex_);
  std::map<config::CatalogKey, std::shared_ptr<SavedPosition>> positions_ LV_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<Shovel>> ending_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
