#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace leveret::config {

struct YamlNode;

// What a reload remembers of one key of the top level.
struct SectionSummary {
  struct Value {
    std::uint64_t digest = 0;
    std::string text;  // empty: it may be a secret
  };

  std::uint64_t digest = 0;
  std::map<std::string, Value> values;  // by their paths within the section; none for definitions
};

// The keys of a mapping may stand in any order.
std::uint64_t digest_of(const YamlNode& node, std::string_view key = "");
SectionSummary summarise_section(const std::string& key, const YamlNode& section);
// "heartbeat default -> 5s, secret changed"
std::string describe_section_change(const SectionSummary& before, const SectionSummary& after);

}  // namespace leveret::config
