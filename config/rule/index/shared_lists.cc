#include "config/rule/index/shared_lists.h"

#include <algorithm>
#include <map>
#include <string>

#include "config/rule/index/nodes.h"

namespace leveret::config::rule {

namespace {

// A term whose paths each compare the same subject with one value.
class ValueList {
 public:
  static bool describes(const std::vector<IndexPath>& term) {
    return term.size() > 1 && std::ranges::all_of(term, [&](const IndexPath& path) {
             if (path.conditions.size() != 1) return false;
             const IndexCondition& it = path.conditions[0];
             return it.test == IndexCondition::Test::kEqual && !it.list &&
                    it.subject.key.view() == term[0].conditions[0].subject.key.view();
           });
  }

  explicit ValueList(const std::vector<IndexPath>& term)
      : subject_(sized(term[0].conditions[0].subject.key.view())),
        decides_(std::ranges::all_of(term, &IndexPath::decides)) {
    for (const IndexPath& path : term) {
      const auto [kind, bits, text] = NodesByConstant::normalize(path.conditions[0].value);
      values_.emplace(sized(text) + static_cast<char>(kind) + std::to_string(bits) + ',',
                      path.conditions[0]);
    }
  }

  std::string key() const {
    std::string all = subject_;
    for (const auto& value : values_) all += value.first;
    return all;
  }

  std::vector<std::string> value_keys(char layer) const {
    std::vector<std::string> keys;
    keys.reserve(values_.size());
    for (const auto& value : values_) keys.push_back(layer + subject_ + value.first);
    return keys;
  }

  std::vector<IndexPath> as_edge(char layer) const {
    const auto all = std::make_shared<std::vector<IndexCondition>>();
    for (const auto& value : values_) all->push_back(value.second);
    IndexCondition edge = all->front();
    edge.subject.key = SharedString("list " + subject_ + layer);
    edge.list = all;
    // The values may come from different variables, so the list says nothing about one element.
    edge.subject.variable = 0;
    edge.subject.group = 0;
    return {{.conditions = {edge}, .decides = decides_}};
  }

 private:
  static std::string sized(std::string_view text) {
    return (std::to_string(text.size()) + ':').append(text);
  }

  const std::string subject_;
  const bool decides_;
  std::map<std::string, IndexCondition> values_;
};

}  // namespace

bool SharedLists::add(std::vector<IndexPath>* term) {
  constexpr char kLayers = 4;
  if (!ValueList::describes(*term)) return false;
  const ValueList list(*term);
  const std::string key = list.key();
  char layer = 0;
  if (const Use* known = lists_.find(key)) {
    layer = known->layer;
  } else {
    const auto is_taken = [this](const std::string& value) {
      return values_.find(value) != nullptr;
    };
    while (std::ranges::any_of(list.value_keys(layer), is_taken)) {
      if (++layer == kLayers) return false;
    }
    for (const std::string& value : list.value_keys(layer))
      values_.insert(value, [&] { return SharedString(value); });
  }
  Use& use = *lists_.insert(key, [&] { return SharedString(key); }).value;
  use = {layer, use.terms + 1};
  *term = list.as_edge(layer);
  return true;
}

void SharedLists::remove(std::vector<IndexPath>* term) {
  const ValueList list(*term);
  const std::string key = list.key();
  Use& use = *lists_.insert(key, [&] { return SharedString(key); }).value;
  *term = list.as_edge(use.layer);
  if (--use.terms > 0) return;
  for (const std::string& value : list.value_keys(use.layer)) values_.erase(value);
  lists_.erase(key);
}

}  // namespace leveret::config::rule
