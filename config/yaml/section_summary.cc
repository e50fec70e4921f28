#include "config/yaml/section_summary.h"

#include <algorithm>
#include <array>

#include "config/yaml/yaml_sections.h"
#include "config/yaml/yaml_tree.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

// Empty for a value that a plan must not show. A URL may have a password or a token.
std::string public_text(const YamlNode& node) {
  if (node.secret || node.text.find_first_of("@?") != std::string::npos) return "";
  if (node.kind == YamlNode::Kind::kMap) return node.entries.empty() ? "{}" : "";
  if (node.kind != YamlNode::Kind::kSequence) return node.text.empty() ? "''" : node.text;
  std::string text;
  for (const YamlNode& item : node.items) {
    const std::string part = public_text(item);
    if (part.empty()) return "";
    text += (text.empty() ? "" : ", ") + part;
  }
  return "[" + text + "]";
}

void add_section_values(const std::string& path, const YamlNode& node, SectionSummary* summary) {
  for (const YamlEntry& entry : node.entries)
    add_section_values(path.empty() ? entry.key : path + "." + entry.key, entry.value, summary);
  if (!node.entries.empty()) return;
  const bool is_secret = std::ranges::any_of(
      std::array{"pass", "secret"},
      [&path](const char* word) { return path.find(word) != std::string::npos; });
  summary->values[path] = {digest_of(node), is_secret ? "" : public_text(node)};
}

}  // namespace

// FNV-1a.
std::uint64_t digest_of(const YamlNode& node, std::string_view key) {
  std::uint64_t digest = 0xcbf29ce484222325;
  const auto add = [&digest](std::uint64_t part) { digest = (digest ^ part) * 0x100000001b3; };
  for (const std::string_view text : {key, std::string_view(node.text)}) {
    for (const char letter : text) add(static_cast<unsigned char>(letter));
    add(text.size());
  }
  for (const YamlNode& item : node.items) add(digest_of(item));
  std::uint64_t entries = 0;
  for (const YamlEntry& entry : node.entries) entries += digest_of(entry.value, entry.key);
  add(entries);
  return digest;
}

SectionSummary summarise_section(const std::string& key, const YamlNode& section) {
  SectionSummary summary{digest_of(section), {}};
  if (!is_definition_section(key)) add_section_values("", section, &summary);
  return summary;
}

std::string describe_section_change(const SectionSummary& before, const SectionSummary& after) {
  auto paths = before.values;
  paths.insert(after.values.begin(), after.values.end());
  const auto value_in = [](const SectionSummary& section, const std::string& path) {
    const auto at = section.values.find(path);
    return at == section.values.end() ? SectionSummary::Value{0, "default"} : at->second;
  };
  std::string text;
  for (const auto& [path, any] : paths) {
    const SectionSummary::Value old = value_in(before, path);
    const SectionSummary::Value fresh = value_in(after, path);
    if (old.digest == fresh.digest) continue;
    text.append(text.empty() ? "" : ", ").append(path.empty() ? "" : path + " ");
    text += old.text.empty() || fresh.text.empty() ? "changed" : old.text + " -> " + fresh.text;
  }
  return text;
}

}  // namespace leveret::config
