#pragma once

#include <future>
#include <map>
#include <string>

#include "config/model/catalog.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// The shovels that an operator has stopped. Each has a row in the database of definitions, which a
// cluster replicates. A shovel that is changed is no longer stopped. One thread at a time; nothing
// here blocks.
class StoppedShovels {
 public:
  StoppedShovels(Loop& control, const config::StoredDefinitions& stored);

  bool contains(const config::CatalogKey& shovel) const { return digests_.contains(shovel); }
  // The result is ready when the row is stored. It has the reason of a failure, or is empty.
  std::future<std::string> set(const config::ParameterDefinition& shovel, bool is_stopped);
  // Forgets the shovels that were deleted or changed.
  void follow(const config::Catalog& catalog);

 private:
  // An empty digest removes the row.
  std::future<std::string> write(const config::CatalogKey& shovel, const std::string& digest);

  Loop& control_;
  // Of the definitions, because the passwords in a configuration file are not stored.
  std::map<config::CatalogKey, std::string> digests_;
};

}  // namespace leveret::server
