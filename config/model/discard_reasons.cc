#include "config/model/discard_reasons.h"

#include <algorithm>
#include <string>

#include "protocol/base/words.h"

namespace leveret::config {
namespace {

bool add_discard_reasons(const protocol::FieldValue& value, DiscardReasons* reasons) {
  if (!value.string()) return false;
  for (std::string name : split_words(value.payload, ", ")) {
    std::ranges::replace(name, '-', '_');
    const auto* known = std::ranges::find(kDiscardReasonNames, name);
    if (name == "all") {
      reasons->set();
    } else if (known != kDiscardReasonNames.end()) {
      reasons->set(static_cast<std::size_t>(known - kDiscardReasonNames.begin()));
    } else {
      return false;
    }
  }
  return true;
}

}  // namespace

std::optional<DiscardReasons> read_discard_reasons(const protocol::FieldValue& value) {
  DiscardReasons reasons;
  if (const auto list = value.array()) {
    for (const protocol::FieldValue& item : *list) {
      if (!add_discard_reasons(item, &reasons)) return std::nullopt;
    }
  } else if (!add_discard_reasons(value, &reasons)) {
    return std::nullopt;
  }
  return reasons;
}

}  // namespace leveret::config
