#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/tools/ctl/migrate/definition_guard.h"
#include "server/tools/ctl/migrate/definition_plan.h"
#include "server/tools/ctl/migrate/findings.h"
#include "server/tools/ctl/migrate/new_broker.h"

namespace leveret::ctl::migration {

// Makes Leveret's definitions follow those of the old broker. It undoes no change that was made in
// Leveret, and never deletes a vhost, a queue or an exchange. Functions throw Outage or Failure,
// and can be repeated after an Outage.
class Definitions {
 public:
  // The arguments must outlive this object.
  Definitions(const Settings& settings, const OldBroker& from, const NewBroker& to)
      : settings_(settings), old_(from), new_(to) {}

  // Changes no broker. Adds what import_changes() would replace, remove or leave out, and returns a
  // summary.
  std::string preview(Findings* findings);
  // Repeats in Leveret what was added, changed or removed in the old broker since the last call,
  // also if that was in an earlier run. Returns the problems with those objects.
  std::vector<std::string> import_changes();
  // Whether it is time to call import_changes() again. A large broker is asked less often.
  bool is_due() const { return std::chrono::steady_clock::now() >= due_at_; }
  // Sentences about what import_changes() has changed or left alone. Each is returned once.
  std::vector<std::string> take_notes() { return std::exchange(notes_, {}); }
  // Makes the next import_changes() import this queue and its bindings again if Leveret lacks it.
  void forget(const QueueName& queue);

 private:
  using Objects = std::vector<const Definition*>;
  using Change = DefinitionGuard::Change;

  DefinitionSet read_old(Findings* findings) const;
  DefinitionStates read_states(Findings* findings) const;
  // Its imports are those that are worth sending, in the order in which to send them.
  DefinitionPlan make_plan(const DefinitionStates& states);
  // Adds a note if the answer is no.
  bool allows(DefinitionGuard& guard, Change change, const Definition& object);
  JsonFields send(const Objects& objects, bool dry_run) const;
  bool is_same_in_leveret(const Definition& object) const;
  void import_objects(const Objects& objects, DefinitionGuard& guard, DefinitionStates* states,
                      Findings* findings);
  void remove_surplus_limits(const Definition& user, const Definition& present) const;
  void remove(const Definition& object);
  void note(const std::string& text);

  const Settings& settings_;
  const OldBroker& old_;
  const NewBroker& new_;
  std::set<DefinitionId> required_;
  std::map<DefinitionId, std::string> refused_;  // the version that Leveret did not take
  std::set<std::string> noted_;
  std::vector<std::string> notes_;
  std::chrono::steady_clock::time_point due_at_;
};

}  // namespace leveret::ctl::migration
