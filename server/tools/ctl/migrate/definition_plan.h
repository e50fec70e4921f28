#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "server/tools/ctl/migrate/definition_baseline.h"

// The three-way comparison of the old broker's definitions, Leveret's, and their baseline.

namespace leveret::ctl::migration {

struct DefinitionStates {
  DefinitionSet in_old, in_new;
  Baseline baseline;
  // The objects of the baseline that an earlier export lacked. Only these can count as removed.
  std::set<DefinitionId> missing = {};
  // False: an object that in_old lacks may still exist in the old broker.
  bool is_complete = true;
};

// The pointers lead into the DefinitionStates.
struct DefinitionPlan {
  std::vector<const Definition*> imports;    // of in_old
  std::vector<const Definition*> contested;  // of in_old; both brokers have changed or created them
  std::vector<const Definition*> removals;   // of in_new
  std::vector<DefinitionId> released;        // they leave the baseline, and stay as they are
  std::vector<std::string> notes;            // about differences that remain
  std::int64_t unchanged = 0;
};

// `required`: objects that are imported again even if they were removed in Leveret.
DefinitionPlan plan_definitions(const DefinitionStates& states,
                                const std::set<DefinitionId>& required);

}  // namespace leveret::ctl::migration
