#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/algorithm/string/predicate.hpp>

#include "protocol/base/spelling.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/endpoints.h"

// Finds the objects whose name contains a text, shortest name first. If there are none, it finds
// names with a similar spelling.

namespace leveret::server {
namespace {

struct SearchHit {
  std::size_t distance = 0;
  std::string_view kind;
  std::string vhost, name, label;
};

std::vector<SearchHit> searchable(Call& call) {
  const auto wanted = [only = call.query("kind")](const char* kind) {
    return only.empty() || only == kind;
  };
  std::vector<SearchHit> all;
  const auto add = [&](const char* kind, const auto& it) {
    if (call.sees_objects_in(it.vhost) && !it.name.empty())
      all.push_back({0, kind, it.vhost, it.name, it.name});
  };
  if (wanted("queue")) {
    for (const ObjectName& it : object_names(call.node, ObjectKind::kQueue, {call.part("vhost")}))
      add("queue", it);
  }
  if (wanted("exchange")) {
    for (const ObjectName& it :
         object_names(call.node, ObjectKind::kExchange, {call.part("vhost")}))
      add("exchange", it);
  }
  if (wanted("client")) {
    for (const ConnectionState& it : connection_states(call.node)) {
      if (call.sees(it) && selects(call, "vhost", it.vhost))
        all.push_back({0, "client", it.vhost, it.name, it.label()});
    }
  }
  if (wanted("user") && call.has(Role::kAdministrator)) {
    for (const auto& [key, user] : call.catalog->users)
      all.push_back({0, "user", "", user.name, user.name});
  }
  return all;
}

HttpResponse search_names(Call& call) {
  constexpr std::size_t kShown = 20;
  constexpr std::size_t kTyposMax = 2;
  // The edit distance costs the product of both lengths, so it is skipped for longer search texts.
  constexpr std::size_t kTypedMax = 64;
  const std::string text = call.query("q").substr(0, UINT8_MAX);
  std::vector<SearchHit> hits = searchable(call);
  const auto lacks_it = [&](const SearchHit& it) {
    return !boost::icontains(it.label, text) &&
           !(it.kind == "client" && boost::contains(it.name, text));
  };
  const bool guessed = std::all_of(hits.begin(), hits.end(), lacks_it);
  for (SearchHit& it : hits) {
    it.distance = it.label == text ? 0 : kTyposMax + it.label.size();
    if (guessed && text.size() <= kTypedMax && it.label.size() <= text.size() + kTyposMax)
      it.distance = edit_distance(it.label, text);
  }
  std::erase_if(
      hits, [&](const SearchHit& it) { return guessed ? it.distance > kTyposMax : lacks_it(it); });
  // A name with the same letters in another order is the most likely typo, so it ranks first.
  const auto rank = [&](const SearchHit& it) {
    return std::pair(
        guessed && !std::is_permutation(text.begin(), text.end(), it.label.begin(), it.label.end()),
        it.distance);
  };
  std::stable_sort(hits.begin(), hits.end(),
                   [&](const SearchHit& a, const SearchHit& b) { return rank(a) < rank(b); });
  hits.resize(std::min(hits.size(), kShown));
  return call.object([&](JsonWriter& out) {
    out.field("guessed", guessed).objects("items", hits, [&](const SearchHit& it) {
      out.field("kind", it.kind)
          .field("vhost", it.vhost)
          .field("name", it.name)
          .field("label", it.label);
    });
  });
}

}  // namespace

Endpoints search_endpoints() {
  return {{"GET", "search/:vhost?", Role::kManagement, search_names, Role::kMonitoring}};
}

}  // namespace leveret::server
