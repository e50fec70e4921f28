#include "server/core/auth/scopes.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>

#include "protocol/base/url.h"
#include "protocol/base/words.h"

namespace leveret::server {
namespace {

// Splits a pattern at its stars. A malformed pattern gives an empty result, which matches nothing.
std::vector<std::string> wildcard_of(std::string_view pattern) {
  std::vector<std::string> pieces;
  for (;; pattern = split_at(pattern, '*').second) {
    const auto piece = percent_decode(split_at(pattern, '*').first);
    if (!piece) return {};
    pieces.push_back(*piece);
    if (pattern.find('*') == pattern.npos) return pieces;
  }
}

bool fits_wildcard(const std::vector<std::string>& pieces, std::string_view text) {
  if (pieces.empty() || !text.starts_with(pieces.front())) return false;
  text.remove_prefix(pieces.front().size());
  for (std::size_t i = 1; i + 1 < pieces.size(); ++i) {
    const std::size_t at = text.find(pieces[i]);
    if (at == text.npos) return false;
    text.remove_prefix(at + pieces[i].size());
  }
  return pieces.size() == 1 ? text.empty() : text.ends_with(pieces.back());
}

}  // namespace

void expand_in_scope(std::string& scope, std::string_view name, std::string_view value) {
  if (scope.find('{') == scope.npos) return;
  boost::replace_all(scope, fmt::format("{{{}}}", name), percent_encode(value));
}

ScopeRights::ScopeRights(const std::vector<std::string>& scopes, const std::string& vhost,
                         std::string_view client_id) {
  const auto pattern_of = [client_id](std::string_view part) {
    std::string expanded(part);
    if (!client_id.empty()) expand_in_scope(expanded, "client_id", client_id);
    return wildcard_of(expanded);
  };
  constexpr auto kVerbs = std::to_array<std::string_view>({"configure", "write", "read"});
  for (std::string scope : scopes) {
    expand_in_scope(scope, "vhost", vhost);
    const auto [verb, place] = split_at(scope, ':');
    const auto* known = std::find(kVerbs.begin(), kVerbs.end(), verb);
    const auto slashes = std::count(place.begin(), place.end(), '/');
    const auto [vhosts, resource] = split_at(place, '/');
    const auto [name, key] = split_at(resource, '/');
    if (known == kVerbs.end() || slashes < 1 || slashes > 2 ||
        !fits_wildcard(wildcard_of(vhosts), vhost))
      continue;
    // A read scope is applied to binding keys, in which such an id would stand for all clients.
    const bool is_unsafe = verb == "read" && key.find("{client_id}") != key.npos &&
                           client_id.find_first_of("*+#") != client_id.npos;
    grants_.push_back({static_cast<config::Access>(known - kVerbs.begin()), pattern_of(name),
                       slashes == 2 && !is_unsafe ? pattern_of(key) : Wildcard()});
  }
}

bool ScopeRights::allows_resource(config::Access access, std::string_view /*kind*/,
                                  std::string_view name) const {
  return std::any_of(grants_.begin(), grants_.end(), [&](const Grant& grant) {
    return grant.access == access && fits_wildcard(grant.name, name.empty() ? "amq.default" : name);
  });
}

bool ScopeRights::allows_topic(config::Access access, std::string_view exchange,
                               std::string_view routing_key) const {
  return std::any_of(grants_.begin(), grants_.end(), [&](const Grant& grant) {
    return grant.access == access && fits_wildcard(grant.name, exchange) &&
           fits_wildcard(grant.key, routing_key);
  });
}

}  // namespace leveret::server
