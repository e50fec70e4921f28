#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/tools/ctl/migrate/queue_facts.h"

// An export of definitions, in a form in which those of two brokers can be compared.

namespace leveret::ctl::migration {

// An object comes after the objects that it needs. Baseline stores these numbers.
enum class Section : std::uint8_t {
  kVhosts,
  kUsers,
  kPermissions,
  kTopicPermissions,
  kPolicies,
  kParameters,
  kGlobalParameters,
  kQueues,
  kExchanges,
  kBindings,
};

// The key of the section in an export.
const char* name_of(Section section);

// The section and a hash of the names. An object has the same id in both brokers.
using DefinitionId = std::pair<Section, std::string>;

DefinitionId id_of_queue(const QueueName& queue);
DefinitionId id_of_vhost(const std::string& name);

// One object of an export. Functions throw std::invalid_argument if the row is malformed.
struct Definition {
  Definition(Section in, JsonFields fields);

  // Empty for a user or a global parameter.
  std::string vhost() const;
  // As the report of an import names it: "permission of user 'app' in vhost '/'".
  std::string shown() const;
  // Its path below /api. For a binding, that of all bindings between its two ends.
  std::string path() const;
  // The vhost, user, queue and exchanges without which it cannot exist.
  std::vector<DefinitionId> needs() const;
  // A user with that tag and a password.
  bool is_administrator() const;
  // Also true for an operator policy.
  bool is_policy() const;
  // The pattern, priority and definition. REQUIRES: is_policy().
  JsonFields policy() const;

  Section section;
  JsonFields row;
  DefinitionId id;
  // A hash of the row. The two brokers write rows differently, so compare only those of one broker.
  std::string version;
  std::size_t position = 0;  // in the export
};

using DefinitionSet = std::map<DefinitionId, Definition>;

// The objects of an export that belong to `vhost` or to no vhost. Empty `vhost`: all objects.
// Leaves out the global parameters that identify a broker or belong to a migration.
DefinitionSet read_definition_set(const JsonFields& exported, const std::string& vhost);

}  // namespace leveret::ctl::migration
