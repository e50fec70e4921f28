#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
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
    kArguments,  // they can change in place; see file_arguments.h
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

// Empty: the broker has the object as the file declares it.
std::optional<Drift> drift_of(const Control& control, const config::QueueDefinition& queue);
std::optional<Drift> drift_of(const Control& control, const config::ExchangeDefinition& wanted);
std::optional<Drift> drift_of(const Control& control, const config::BindingDefinition& wanted);
// Adds the drift of the next few hundred objects to *found. *position starts at 0. Returns false
// when all objects have been compared.
bool find_some_drift(const Control& control, const config::Definitions& file, std::size_t* position,
                     std::vector<Drift>* found);

// Whether the queue or exchange is in the state kArguments.
bool has_new_arguments(const Control& control, const auto& definition) {
  const auto drift = drift_of(control, definition);
  return drift && drift->state == Drift::State::kArguments;
}
// What QueueRecord::arguments and from_arguments would be after change_queue_arguments().
std::string arguments_from_file(const Vhost& vhost, const QueueRecord& record,
                                const config::QueueDefinition& queue);
config::QueueSettings settings_from_file(const Vhost& vhost, const QueueRecord& record,
                                         const config::QueueDefinition& queue);

struct PredictedRefusal {
  std::string vhost;
  std::string source;  // of the refused binding; empty: the vhost has reached a limit
  std::string text;
};
// Returns a refusal for each missing queue or binding of the file that could not be created under
// the file's `policies`.
std::vector<PredictedRefusal> predict_refusals(const Control& control,
                                               const config::Definitions& file,
                                               const Policies& policies);

}  // namespace leveret::server
