#pragma once

#include <string>
#include <vector>

#include "server/tools/ctl/migrate/queue_watch.h"

namespace leveret::ctl::migration {

// Describes the state of a migration in sentences. The arguments must outlive it.
class MoveReport {
 public:
  MoveReport(const Settings& settings, OldBroker& from, const NewBroker& to, QueueWatch& watch,
             const Shovels& shovels)
      : settings_(settings), old_(from), new_(to), watch_(watch), shovels_(shovels) {}

  std::string progress() const;
  std::vector<std::string> waits() const;
  // Why the old broker may have messages that AMQP does not count, as a sentence, or empty.
  std::string uncounted_messages() const;
  // Sentences about the messages that no shovel can move.
  std::vector<std::string> left_behind();
  std::vector<std::string> balance_table() const;

 private:
  const Settings& settings_;
  OldBroker& old_;
  const NewBroker& new_;
  QueueWatch& watch_;
  const Shovels& shovels_;
};

}  // namespace leveret::ctl::migration
