#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "config/metadata/metadata_encode.h"

namespace leveret::server {

class Turn;

// What the configuration file must know about a binding that it does not own.
enum class BindingMark : char {
  kNone,     // A client has declared it, or its origin is not known.
  kManaged,  // It was imported or made through the HTTP API, so the file may take it over.
  kShared,   // A client has declared it, and so has the file at some time.
};

// The marks of bindings, by vhost and ordinal. A binding's row has no room for them that earlier
// releases would ignore, so they are stored in blocks, as parameter rows.
//
// Used on the control loop only.
class BindingMarks {
 public:
  void load(const config::StoredDefinitions& stored);

  bool is_empty() const { return blocks_.empty(); }
  BindingMark of(const std::string& vhost, std::int64_t ordinal) const;
  std::set<std::int64_t> ordinals_with(const std::string& vhost, BindingMark mark) const;
  // `is_stored`: the binding has a row. A change for any other binding causes no write.
  void set(Turn& turn, const std::string& vhost, std::int64_t ordinal, BindingMark mark,
           bool is_stored);
  // Records the changed blocks. Call it before a turn is stored.
  void finish_turn(Turn& turn);

 private:
  using BlockName = std::pair<std::string, std::int64_t>;

  void put(const BlockName& block, std::size_t position, BindingMark mark);

  std::map<BlockName, std::string> blocks_;  // Each has a byte for each ordinal, and some mark.
  std::set<BlockName> changed_;
};

}  // namespace leveret::server
