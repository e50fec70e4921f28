#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/control/control.h"

// Compares the exchanges, queues and bindings of a configuration file with those of the broker.
// Functions that take Control run on the control loop.

namespace leveret::server {

// An object of the file that the broker does not have as the file declares it.
struct Drift {
  enum class State : std::uint8_t {
    kMissing,
    kArguments,  // change_queue_arguments() can remove the difference
    kConflict,   // the object must be deleted first
  };

  State state;
  // "queue" or "exchange". A binding counts as a part of its source exchange.
  std::string_view kind;
  std::string vhost, name;
  std::string object;  // a result of describe_definition()
  std::string difference = {};
  bool changes_routing = false;  // of an exchange: its bindings would mean something else
};

// "queue 'jobs' in vhost '/'"
std::string describe_definition(std::string_view kind, const std::string& vhost,
                                const std::string& name);
std::string describe_definition(const std::string& vhost, const exchange::Binding& binding);
// "max-length 5 -> 10, overflow none -> drop-head". Empty if the two field tables mean the same.
std::string describe_table_change(const std::string& before, const std::string& after);

// Adds the drift of the next few hundred objects to *found. *position starts at 0. Returns false
// when all objects have been compared.
bool find_some_drift(const Control& control, const config::Definitions& file, std::size_t* position,
                     std::vector<Drift>* found);

// Whether the queue is in the state kArguments.
bool has_new_arguments(const Control& control, const config::QueueDefinition& queue);
// What QueueRecord::from_arguments would be after change_queue_arguments().
config::QueueSettings settings_from_file(const Vhost& vhost, const QueueRecord& record,
                                         const config::QueueDefinition& queue);
// Stores the file's arguments for the queues in the state kArguments. They take effect with the
// next PolicySweep, so a limit can move between a policy and an argument without a gap.
void change_queue_arguments(Control& control, const config::Definitions& file);

struct PredictedRefusal {
  std::string vhost;
  std::string router;  // empty: the vhost has too many queues
  std::string text;
};
// Returns a refusal for each missing queue or binding of the file that could not be created under
// the file's `policies`.
std::vector<PredictedRefusal> predict_refusals(const Control& control,
                                               const config::Definitions& file,
                                               const Policies& policies);

}  // namespace leveret::server
