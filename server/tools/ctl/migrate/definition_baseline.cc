#include "server/tools/ctl/migrate/definition_baseline.h"

#include <fmt/format.h>
#include <utility>

#include "protocol/base/words.h"

// The objects of a vhost are one text, because an import limits the number of values. It has a word
// "SECTION:HASH:OLD:NEW" for each object.

namespace leveret::ctl::migration {

Baseline::Baseline(const JsonFields& exported, std::string prefix, const std::string& vhost)
    : prefix_(std::move(prefix)) {
  for (const JsonFields& row : exported.objects("global_parameters")) {
    if (!row.text("name").starts_with(prefix_)) continue;
    const JsonFields value = row.object("value");
    const std::string owner = value.text("vhost");
    if (!vhost.empty() && !owner.empty() && owner != vhost) continue;
    stored_[owner] = value.text("definitions");
    for (const std::string& word : split_words(stored_[owner], " ")) {
      const auto [section, rest] = split_at(word, ':');
      const auto [hash, versions] = split_at(rest, ':');
      const auto [in_old, in_new] = split_at(versions, ':');
      const DefinitionId id(static_cast<Section>(whole_number<int>(section).value_or(0)), hash);
      objects[id] = {owner, std::string(in_old), std::string(in_new)};
    }
  }
}

std::string Baseline::changes_as_json() const {
  std::map<std::string, std::string> texts{{"", ""}};
  for (const auto& [vhost, text] : stored_) texts.try_emplace(vhost);
  for (const auto& [id, it] : objects)
    texts[it.vhost] +=
        fmt::format("{}:{}:{}:{} ", static_cast<int>(id.first), id.second, it.in_old, it.in_new);
  std::erase_if(texts, [this](const auto& it) {
    return knows(it.first) && stored_.at(it.first) == it.second;
  });
  if (texts.empty()) return "";
  return server::json_object([&](JsonWriter& out) {
    out.objects("global_parameters", texts, [&](const auto& it) {
      out.field("name", prefix_ + id_of_vhost(it.first).second);
      out.object("value", [&] { out.field("vhost", it.first).field("definitions", it.second); });
    });
  });
}

}  // namespace leveret::ctl::migration
