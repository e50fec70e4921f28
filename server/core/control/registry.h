#pragma once

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/model/catalog.h"
#include "config/yaml/yaml_loader.h"
#include "protocol/base/mutex.h"
#include "server/core/control/control.h"
#include "server/runtime/loop/latest.h"

namespace leveret::server {

// Vhosts, users, permissions, policies and parameters: those of the file and those made at run
// time, side by side. A change is stored first and comes into force afterwards, so none is ever
// taken back.
class Registry {
 public:
  // Gets what was in force before each change and what is in force after it, on the control loop.
  using OnChange = std::function<void(const config::Catalog&, const config::Catalog&)>;
  using Edit = std::function<void(config::Catalog&)>;

  // `file`: its name, for refusals.
  Registry(Control& control, const config::StoredDefinitions& stored, std::string file,
           OnChange on_change);

  // At start, before follow(): stores the cluster name of a rabbitmq.conf, and its defaults for the
  // vhosts that `stored` lacks. Also stores the federation name, which is `node_name` for the data
  // of release 0.1.0.
  void seed(const config::Configuration& configuration, const config::StoredDefinitions& stored,
            const std::string& node_name = "");
  // At start, before a plan compares queues: tells the vhosts whether they have a default queue
  // type.
  void preset_queue_types(const config::Configuration& configuration);
  // On the control loop, at start and on reload: brings the file into force. After a reload, call
  // finish_policies(). `objects` is what can be applied of its definitions now, and `made` replaces
  // made(). REQUIRES: without_changes() is running, unless the broker is starting.
  void follow(const config::Configuration& configuration, const config::Definitions& objects,
              const config::Catalog& made);
  // Any thread that may block. Calls work() while no change() runs.
  void without_changes(const std::function<void()>& work);

  // Any thread.
  const std::string& file() const { return file_; }
  std::shared_ptr<const config::Catalog> in_force() const { return in_force_.get(); }
  // What was made at run time.
  std::shared_ptr<const config::Catalog> made() const { return made_.get(); }
  // With what is built in.
  std::shared_ptr<const config::Catalog> declared() const { return declared_.get(); }

  // Any thread that may block. Has `edit` change a copy of what is in force, and returns when every
  // loop follows the result. What names a user or vhost that goes, goes with it. Throws what `edit`
  // throws; std::invalid_argument if the file declares something that would change; and
  // std::runtime_error if the change cannot be stored. Takes time in proportion to what changes.
  // Lifecycle events name `user` as their cause.
  void change(const Edit& edit, const std::string& user = "");
  // As change(): deletes every vhost with its messages and all that was made, and applies the file.
  void reset();
  // Any thread that may block. Returns when every exchange and queue follows the policies in force.
  // Throws std::runtime_error after that if something that a policy needs could not be stored.
  void finish_policies() { run_and_sweep("", nullptr); }

 private:
  // `before`: the catalog in force that `after` was derived from. Null: only `after.made` counts.
  void commit(const std::shared_ptr<const config::Catalog>& before,
              const config::CatalogState& after, const std::vector<std::string>& vhosts_gone,
              const std::string& user) LV_REQUIRES(changing_);
  // Waits for a turn of the control loop that does work().
  ErrorResult take_turn(const std::function<void()>& work);
  // Runs work(), which may be null, on the control loop. Then continues as finish_policies().
  void run_and_sweep(const std::string& user, std::function<void()> work);
  void keep_declared_objects(const std::string& vhost);
  [[noreturn]] void refuse(const std::string& what) const;
  // On the control loop.
  void replace_made(const config::Catalog& made);
  void put_made_vhosts();
  // Works out anew what is in force, from the file and what was made.
  void publish_all();
  void publish(const config::Catalog& catalog, const config::Catalog& orphans);
  // Updates control_.policies, and adds the objects that this may affect to control_.sweep.
  void follow_policies(const config::Catalog& catalog);

  Control& control_;
  const std::string file_;
  const OnChange on_change_;
  config::Configuration configuration_;  // of the control loop
  config::Catalog followed_;             // by control_.policies; of the control loop
  Latest<config::Catalog> declared_;
  Latest<config::Catalog> made_;
  Latest<config::Catalog> in_force_;
  Latest<config::Catalog> orphans_;
  Latest<config::VhostDefaults> vhost_defaults_;
  Mutex changing_;
};

}  // namespace leveret::server
