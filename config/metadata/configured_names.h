#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/metadata/metadata_encode.h"
#include "config/model/definitions.h"

namespace leveret::config {

// Names of the users, permissions and policies that the configuration file had when it was last
// read. They themselves are never stored, but taken from the file at every start; their names are,
// so that a start can say which of them have gone. What a client made under such a name stays the
// client's.
class ConfiguredNames {
 public:
  ConfiguredNames() = default;
  explicit ConfiguredNames(const StoredDefinitions& stored);

  struct Difference {
    std::vector<Change> changes;    // for the store
    std::vector<std::string> gone;  // "policy 'limits' in vhost '/'"
  };
  // Takes the names of the file in place of those it had before.
  Difference follow(const Definitions& file);
  // A client has made or removed this row.
  void note(const Change& change);

 private:
  using Name = std::pair<Kind, Row>;  // a row's key

  std::set<Name> of_file_;
  std::set<Name> of_clients_;
};

}  // namespace leveret::config
