#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/metadata/metadata_encode.h"
#include "config/model/definitions.h"

namespace leveret::config {

// The names of the users, permissions and policies of the last applied configuration. They are
// stored so that a start can report which ones were removed; remembered_row.h has their contents. A
// definition that a client has created under such a name still belongs to the client.
class ConfiguredNames {
 public:
  ConfiguredNames() = default;
  explicit ConfiguredNames(const StoredDefinitions& stored);

  struct Difference {
    std::vector<Change> changes;    // for the store
    std::vector<std::string> gone;  // "policy 'limits' in vhost '/'"
  };
  // Replaces the stored names with those of `file`.
  Difference follow(const Definitions& file);
  // Records that a client has created or removed this row.
  void note(const Change& change);

 private:
  using Name = std::pair<Kind, Row>;  // a row's key

  std::set<Name> of_file_;
  std::set<Name> of_clients_;
};

}  // namespace leveret::config
