#pragma once

#include <map>
#include <string>

#include "server/tools/ctl/migrate/definition_set.h"

namespace leveret::ctl::migration {

// The versions that each object had when the two brokers last agreed on it. They tell which broker
// has changed it since. Leveret stores them in a global parameter for each vhost, and in one for
// the objects outside of vhosts, so that runs for different vhosts can follow each other.
class Baseline {
 public:
  struct Versions {
    std::string vhost;
    std::string in_old, in_new;
  };

  // Reads the parameters whose names begin with `prefix` from Leveret's export. `vhost` is as for
  // read_definition_set().
  Baseline(const JsonFields& exported, std::string prefix, const std::string& vhost);

  // Whether definitions of this vhost have been imported before.
  bool knows(const std::string& vhost) const { return stored_.contains(vhost); }
  // Definitions whose import stores `objects`. Empty: nothing has changed.
  std::string changes_as_json() const;

  std::map<DefinitionId, Versions> objects;

 private:
  std::string prefix_;
  std::map<std::string, std::string> stored_;  // by vhost
};

}  // namespace leveret::ctl::migration
