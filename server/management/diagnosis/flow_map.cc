#include "server/management/diagnosis/flow_map.h"

#include <algorithm>
#include <set>

namespace leveret::server {

void FlowMap::derive_rates() {
  struct Flow {
    double supply = 0;
    double demand = 0;
    int feeders = 0;
  };
  struct Route {
    const Key& to;
    Line& line;
    Flow& source;
    Flow& target;
  };
  std::map<Key, Flow> flows;
  for (const auto& [key, box] : boxes) {
    if (key.first == Kind::kQueue) {
      flows[key].demand = box.in;
    } else {
      flows[key].supply = box.in;
    }
  }
  std::vector<Route> routes;
  for (auto& [ends, line] : lines) {
    const auto& [from, to, way] = ends;
    if (way == Way::kDeadLetter) flows[to].supply += line.rate;
    if (way == Way::kFederation) flows[to].demand = std::max(flows[to].demand - line.rate, 0.0);
    if (from.first == Kind::kExchange) routes.push_back({to, line, flows[from], flows[to]});
  }
  // Each round moves supply one exchange downstream and demand one exchange upstream. The fixed
  // number of rounds also ends cycles.
  constexpr int kRounds = 8;
  std::vector<Flow> carried(routes.size());
  for (int round = 0; round < kRounds; ++round) {
    for (std::size_t i = 0; i < routes.size(); ++i) {
      const Route& it = routes[i];
      const Flow now{it.source.supply, it.target.demand};
      it.target.supply += now.supply - carried[i].supply;
      it.source.demand += now.demand - carried[i].demand;
      carried[i] = now;
    }
  }
  for (const Route& it : routes) {
    it.line.rate = std::min(it.source.supply, it.target.demand);
    it.target.feeders += it.line.rate > 0 ? 1 : 0;
  }
  for (const Route& it : routes)
    it.line.exact = it.line.rate == 0 || (it.to.first == Kind::kQueue && it.target.feeders == 1);
}

void FlowMap::Line::operator+=(const Line& other) {
  constexpr std::size_t kOthersMax = 19;
  const auto list = [this](const std::string& condition) {
    if (others.size() < kOthersMax) others.push_back(condition);
  };
  if (count == 0) {
    key = other.key;
    rule = other.rule;
  } else {
    list(other.rule.empty() ? other.key : other.rule);
  }
  for (const std::string& condition : other.others) list(condition);
  count += other.count;
  rate += other.rate;
  exact = exact && other.exact;
}

void FlowMap::focus(const std::function<bool(const Key&)>& chosen) {
  std::set<Key> kept;
  for (const bool forwards : {true, false}) {
    std::map<Key, std::vector<Key>> next;
    for (const auto& [ends, line] : lines) {
      const auto& [from, to, way] = ends;
      next[forwards ? from : to].push_back(forwards ? to : from);
    }
    std::vector<Key> open;
    for (const auto& [key, box] : boxes) {
      if (chosen(key)) open.push_back(key);
    }
    while (!open.empty()) {
      kept.insert(open.back());
      // Extracting the successors visits each box once, even in a cycle.
      const auto onward = next.extract(open.back());
      open.pop_back();
      if (onward) open.insert(open.end(), onward.mapped().begin(), onward.mapped().end());
    }
  }
  std::erase_if(boxes, [&](const auto& box) { return !kept.contains(box.first); });
  std::erase_if(lines, [&](const auto& line) {
    return !kept.contains(std::get<0>(line.first)) || !kept.contains(std::get<1>(line.first));
  });
}

void FlowMap::group(std::size_t most, const std::function<bool(const Key&)>& chosen) {
  std::map<std::pair<Kind, bool>, std::vector<std::string_view>> sets;
  for (const auto& [key, box] : boxes) sets[{key.first, chosen(key)}].push_back(key.second);
  std::map<Key, Box> groups;
  std::map<Key, Key> group_of;
  for (const auto& [set, names] : sets) {
    const std::vector<std::size_t> starts = group_starts(names, most);
    for (std::size_t i = 0; i < names.size(); ++i) {
      const Key key{set.first, names[i]};
      const std::size_t start = *std::prev(std::upper_bound(starts.begin(), starts.end(), i));
      const Key first{set.first, names[start]};
      group_of[key] = first;
      const Box& member = boxes.at(key);
      Box& box = groups.try_emplace(first, member).first->second;
      box.last = key.second;
      if (key == first) continue;
      ++box.members;
      box.waiting += member.waiting;
      box.severity = std::max(box.severity, member.severity);
    }
  }
  boxes = std::move(groups);
  for (const auto& [ends, line] : std::exchange(lines, {})) {
    const auto& [from, to, way] = ends;
    lines[{group_of.at(from), group_of.at(to), way}] += line;
  }
}

std::vector<std::size_t> group_starts(const std::vector<std::string_view>& names,
                                      std::size_t most) {
  std::map<std::ptrdiff_t, std::vector<std::size_t>> by_common_length;
  for (std::size_t i = 1; i < names.size(); ++i) {
    const std::string_view before = names[i - 1];
    by_common_length[std::mismatch(before.begin(), before.end(), names[i].begin(), names[i].end())
                         .first -
                     before.begin()]
        .push_back(i);
  }
  std::vector<std::size_t> starts{0};
  for (const auto& [length, cuts] : by_common_length) {
    if (starts.size() + cuts.size() <= most) {
      starts.insert(starts.end(), cuts.begin(), cuts.end());
      continue;
    }
    // This prefix length would give too many groups. If there is no split yet, split evenly.
    if (starts.size() > 1) break;
    for (std::size_t i = 1; i < most; ++i) starts.push_back(cuts[i * cuts.size() / most]);
    break;
  }
  std::sort(starts.begin(), starts.end());
  return starts;
}

}  // namespace leveret::server
