#pragma once

#include <optional>
#include <set>
#include <string>

#include "server/tools/ctl/migrate/definition_set.h"
#include "server/tools/ctl/migrate/new_broker.h"

namespace leveret::ctl::migration {

// Finds the changes that would drop messages in Leveret or lock its operator out. One object serves
// one round of changes. Functions throw Outage or Failure.
class DefinitionGuard {
 public:
  enum class Change : bool { kImport, kRemoval };

  // `present`: Leveret's definitions. The arguments must outlive this object.
  DefinitionGuard(const NewBroker& broker, const DefinitionSet& present);

  // Why the change must not be made, as a clause. Empty: it is harmless, and counts as made.
  std::string objection_to(Change change, const Definition& object);

 private:
  std::string objection_to_policy(Change change, const Definition& policy);

  const NewBroker& new_;
  const DefinitionSet& present_;
  std::set<DefinitionId> administrators_;
  std::optional<Rows> filled_queues_;  // read when they are first needed
};

}  // namespace leveret::ctl::migration
