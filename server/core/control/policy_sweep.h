#pragma once

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "config/model/policy.h"
#include "server/core/control/vhost.h"

namespace leveret::server {

struct Control;

// Applies changed policies to the existing exchanges and queues in short steps, so that logins and
// declarations go on in between. Each object changes at once from its old to its new settings. The
// thread that has changed the policies asks for the steps; see Registry::finish_policies().
//
// Used on the control loop only.
class PolicySweep {
 public:
  explicit PolicySweep(Control& control) : control_(control) {}

  // These mark objects as outdated.
  void add(const config::PolicyScope& scope);
  void add_queue(const std::string& vhost, const std::string& name);
  void add_all(ObjectKind kind);

  bool is_done() const { return ranges_.empty(); }
  // Works for a few milliseconds.
  void step();
  // Takes all remaining steps at once.
  void finish();

 private:
  // Kind, vhost and prefix of the name. Exchanges sort first, because a queue's new limit may cause
  // dead letters that need a new alternate exchange.
  using RangeKey = std::tuple<ObjectKind, std::string, std::string>;
  struct Range {
    bool includes(const std::string& name) const;

    std::string next;  // the name at which the next step begins
    bool includes_all = false;
    std::vector<config::Pattern> patterns;
  };

  Range& restart(ObjectKind kind, const std::string& vhost, const std::string& prefix);

  Control& control_;
  std::map<RangeKey, Range> ranges_;
};

// Gives one object what control.policies make of it.
void apply_policies_to(Control& control, Vhost& vhost, const std::string& name,
                       ExchangeRecord& record);
void apply_policies_to(Control& control, Vhost& vhost, const std::string& name,
                       QueueRecord& record);

}  // namespace leveret::server
