#include "config/model/link_passwords.h"

#include <functional>
#include <iterator>
#include <map>

#include "protocol/base/url.h"

namespace leveret::config {
namespace {

using ChangeText = std::function<std::string(std::string_view)>;

// Returns an entry with this name, whose texts have passed through change().
std::string change_texts(std::string_view name, const protocol::FieldValue& value,
                         const ChangeText& change) {
  protocol::FieldTableBuilder entry;
  if (const auto text = value.string()) return entry.string(name, change(*text)).take();
  std::string inner;
  if (const auto table = value.table()) {
    for (const auto& it : *table) inner += change_texts(it.name, it.value, change);
    return entry.table(name, inner).take();
  }
  if (!value.array()) return entry.value(name, value).take();
  // An item of an array is an entry without the length of its name.
  for (const protocol::FieldValue& item : value.items())
    inner += change_texts("", item, change).substr(1);
  return entry.array(name, inner).take();
}

std::string change_texts(protocol::FieldTable table, const ChangeText& change) {
  std::string changed;
  for (const auto& it : table) changed += change_texts(it.name, it.value, change);
  return changed;
}

std::string masked_uri(std::string_view text) {
  std::optional<Url> uri = parse_url(text);
  if (!uri || (uri->password.empty() && !uri->query.contains("password"))) return std::string(text);
  for (auto& [key, value] : uri->query) {
    if (key == "password") value = kMaskedPassword;
  }
  std::string masked = uri->scheme + "://";
  if (uri->user) {
    masked += percent_encode(*uri->user);
    masked += uri->password.empty() ? "@" : ":" + std::string(kMaskedPassword) + "@";
  }
  return masked + uri->authority() + uri->path +
         (uri->query.empty() ? "" : "?" + encode_query(uri->query));
}

bool is_masked_uri(std::string_view text) {
  const std::optional<Url> uri = parse_url(text);
  return uri &&
         (uri->password == kMaskedPassword || value_or(uri->query, "password") == kMaskedPassword);
}

}  // namespace

std::string mask_passwords(protocol::FieldTable table) {
  return change_texts(table, masked_uri);
}

bool has_masked_password(protocol::FieldTable table) {
  return !restore_passwords(table, {});
}

std::optional<std::string> restore_passwords(protocol::FieldTable table,
                                             protocol::FieldTable known) {
  // URIs that differ only in their passwords are restored in their order.
  std::multimap<std::string, std::string> originals;
  change_texts(known, [&originals](std::string_view text) {
    return originals.emplace(masked_uri(text), text)->second;
  });
  bool is_complete = true;
  std::string restored = change_texts(table, [&](std::string_view text) {
    if (!is_masked_uri(text)) return std::string(text);
    const auto [first, end] = originals.equal_range(std::string(text));
    is_complete &= first != end;
    if (first == end) return std::string(text);
    std::string original = first->second;
    if (std::next(first) != end) originals.erase(first);
    return original;
  });
  if (!is_complete) return std::nullopt;
  return restored;
}

}  // namespace leveret::config
