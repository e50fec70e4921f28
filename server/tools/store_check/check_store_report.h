#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "queue/store/checks/verify.h"
#include "server/tools/store_check/definitions_check.h"
#include "server/tools/store_check/retained_check.h"

namespace leveret::server {

// What a repair did.
struct RepairOutcome {
  bool changed = false;
  bool sound = true;  // afterwards
  std::uint64_t messages_before = 0;
  std::uint64_t messages_after = 0;
  std::vector<std::string> notices;
  std::vector<std::string> set_aside;  // files that are new in the directory of damaged ones
};

struct StoreReport {
  queue::store::Verification store;
  DefinitionsCheck definitions;
  RetainedCheck retained;
  std::optional<RepairOutcome> repair;

  // Before a repair: nothing is damaged.
  bool sound() const {
    return store.sound() && definitions.damages.empty() && retained.damages.empty();
  }
};

// A line for each queue, damage and kind of file, then totals: a word, then name=value. Values that
// may have spaces are in quotes, with backslashes as in C.
std::string text_report(const StoreReport& report);
// The report as one JSON object and a line feed.
std::string json_report(const StoreReport& report);

}  // namespace leveret::server
