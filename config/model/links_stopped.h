#pragma once

#include "config/model/catalog.h"
#include "protocol/field_table.h"

namespace leveret::config {

// While this global parameter is true, no shovel or federation link connects.
inline constexpr const char* kLinksStoppedParameter = "links_stopped";

inline bool are_links_stopped(const Catalog& catalog) {
  const ParameterDefinition* set =
      catalog.parameters.get({"", ParameterDefinition::kGlobal, kLinksStoppedParameter});
  return set != nullptr && protocol::FieldTable(set->value).get("value").boolean().value_or(false);
}

}  // namespace leveret::config
