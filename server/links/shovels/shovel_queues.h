#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>

#include "config/model/catalog.h"
#include "server/core/control/control.h"

// A shovel with a local src-exchange reads a durable queue, which it declares and binds. The queue
// belongs to the shovel's definition, so it stays while the shovel is down, stopped or replaced.
namespace leveret::server {

class Shovels;

using ShovelQueueSet = std::set<std::pair<std::string, std::string>>;  // vhosts and names

// One for each vhost that the source names. They have the same name, which depends only on the
// shovel's name and source. Empty for any other parameter, and for one that is not valid.
ShovelQueueSet shovel_queues_of(const config::ParameterDefinition& parameter);

struct ShovelQueueChanges {
  ShovelQueueChanges(const config::Catalog& before, const config::Catalog& after);

  ShovelQueueSet claimed;   // by new and changed shovels
  ShovelQueueSet released;  // their shovel is gone, or has another source
};

// Removes the queues that no definition owns. One whose messages nobody has agreed to lose is
// unbound, and deleted only if it is empty.
//
// Home loop: control.
class ShovelQueues {
 public:
  ShovelQueues(Control& control, Shovels& shovels) : control_(control), shovels_(shovels) {}

  // Nothing is removed before this call.
  void start();
  // The released queues are deleted with their messages, unless follow_file() forbids that.
  void follow(const config::Catalog& before, const config::Catalog& after);
  // apply() brings a file into force, and calls follow(). `may_lack_shovels`: the usual file is not
  // in effect, so queues without a shovel go on collecting messages.
  void follow_file(bool allows_loss, bool may_lack_shovels, const std::function<void()>& apply);

 private:
  void review_after(MonotonicMs delay);
  void review();
  void remove(Vhost& vhost, const std::string& name);

  Control& control_;
  Shovels& shovels_;
  ShovelQueueSet owned_;
  ShovelQueueSet expendable_;  // to be deleted with their messages
  bool allows_loss_ = true;
  bool may_lack_shovels_ = false;
  bool is_review_due_ = true;  // start() makes the first one
};

}  // namespace leveret::server
