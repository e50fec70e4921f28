#pragma once

#include <string>
#include <vector>

#include "server/tools/ctl/migrate/mover.h"

namespace leveret::ctl::migration {

struct FinalCheck {
  bool is_over = false;  // waiting longer would move nothing more
  std::string wait;      // why it is not over, if the Mover does not say so itself
  // Sentences about the messages that would be lost with the old broker.
  std::vector<std::string> left_behind;
};

// Decides whether the old broker can be switched off. The old broker must have no connection at all
// before and after every queue is measured, so no message is unacknowledged or being published.
// Statistics can only delay the answer. Throws Outage or Failure.
FinalCheck run_final_check(OldBroker& from, const NewBroker& to, Mover& mover);

}  // namespace leveret::ctl::migration
