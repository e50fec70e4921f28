#pragma once

#include <array>
#include <string_view>

#include "config/model/definitions.h"

// How shovels and federation appear in files of definitions.

namespace leveret::config {

// A section of the configuration whose items are the parameters of one component.
struct LinkSection {
  const char* key;
  const char* component;
  const char* noun;  // for messages
};

inline constexpr auto kLinkSections = std::to_array<LinkSection>({
    {"shovels", ParameterDefinition::kShovel, "shovel"},
    {"federation_upstreams", ParameterDefinition::kUpstream, "federation upstream"},
    {"federation_upstream_sets", ParameterDefinition::kUpstreamSet, "federation upstream set"},
});

// Returns null for any other section.
inline const LinkSection* find_link_section(std::string_view key) {
  for (const LinkSection& section : kLinkSections) {
    if (key == section.key) return &section;
  }
  return nullptr;
}

// Whether the name is that of a queue or exchange which a downstream's link declares for itself.
// On another broker, a copy of these objects would collect messages that nobody consumes.
inline bool belongs_to_downstream(std::string_view name) {
  return name.starts_with("federation: ") && name.find(" -> ") != name.npos;
}

}  // namespace leveret::config
