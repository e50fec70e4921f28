#include "exchange/content/header_fields.h"

#include <cstdint>
#include <span>
#include <string>
#include <variant>

namespace leveret::exchange {
namespace {

// One search for a field. A void FieldValue stands for something that is missing.
class HeaderSearch {
 public:
  using Field = config::rule::Field;
  using Value = config::rule::Value;
  using Path = std::span<const Field::Step>;

  HeaderSearch(const Field& field, config::rule::WorkBudget& budget)
      : field_(field), budget_(budget) {}

  protocol::FieldValue member(protocol::FieldTable table, const std::string& wanted) {
    for (const auto& [name, value] : table) {
      budget_.spend(kEntryWork + name.size() / 32);
      if (name == wanted) return value;
    }
    return {};
  }

  // Takes steps off *path, up to its end or its first [*].
  protocol::FieldValue follow(protocol::FieldValue at, Path* path) {
    for (; !path->empty(); *path = path->subspan(1)) {
      budget_.spend(kEntryWork);
      if (const auto* name = std::get_if<std::string>(&path->front())) {
        at = member(at.entries(), *name);
      } else if (const auto* index = std::get_if<std::size_t>(&path->front())) {
        at = element(at.items(), *index);
      } else {
        break;
      }
    }
    return at;
  }

  Value decode(const protocol::FieldValue& at) {
    if (!field_.counts_elements || at.type != 'A') return Value::of_header(at);
    std::int64_t size = 0;
    for ([[maybe_unused]] const protocol::FieldValue& one : protocol::FieldArray(at.payload))
      ++size;
    budget_.spend(static_cast<std::uint64_t>(size) * kEntryWork);
    return Value::of_array(size);
  }

  void collect(protocol::FieldValue at, Path path, config::rule::ElementStorage* values) {
    values->enter(field_, path.size());
    at = follow(at, &path);
    if (path.empty() || at.type != 'A') {
      if (!path.empty() && std::get<Field::Each>(path.front()).or_self)
        return collect(at, path.subspan(1), values);
      budget_.spend(config::rule::kElementWork);
      return values->add(field_, path.size(), path.empty() ? decode(at) : Value{});
    }
    for (const protocol::FieldValue& one : protocol::FieldArray(at.payload)) {
      if (!budget_.spend(kEntryWork)) return;
      collect(one, path.subspan(1), values);
    }
  }

 private:
  static constexpr std::uint64_t kEntryWork = 8;  // Units of a WorkBudget.

  protocol::FieldValue element(protocol::FieldArray array, std::size_t index) {
    for (const protocol::FieldValue& one : array) {
      budget_.spend(kEntryWork);
      if (index-- == 0) return one;
    }
    return {};
  }

  const Field& field_;
  config::rule::WorkBudget& budget_;
};

}  // namespace

config::rule::Value find_header(protocol::FieldTable headers, const config::rule::Field& field,
                                config::rule::WorkBudget& budget) {
  HeaderSearch search(field, budget);
  if (field.path.empty()) return search.decode(search.member(headers, field.name));
  HeaderSearch::Path path = field.path;
  const protocol::FieldValue found = search.follow({'F', headers.bytes()}, &path);
  return path.empty() ? search.decode(found) : config::rule::Value{};
}

void find_each_header(protocol::FieldTable headers, const config::rule::Field& field,
                      config::rule::WorkBudget& budget, config::rule::ElementStorage* values) {
  HeaderSearch(field, budget).collect({'F', headers.bytes()}, field.path, values);
}

void list_headers(protocol::FieldTable headers, const config::rule::Field& field, std::size_t steps,
                  config::rule::WorkBudget& budget, config::rule::MemberVisitor& visitor) {
  HeaderSearch::Path path = HeaderSearch::Path(field.path).first(steps);
  const auto table = HeaderSearch(field, budget).follow({'F', headers.bytes()}, &path).table();
  if (!table) return;
  for (const auto& [name, value] : *table) {
    if (auto* place = visitor.place_for(name)) *place = config::rule::Value::of_header(value);
    if (visitor.missing() == 0) return;
  }
}

}  // namespace leveret::exchange
