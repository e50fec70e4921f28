#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/tools/ctl/invocation.h"
#include "server/tools/ctl/terminal.h"
#include "server/tools/ctl/views/full_screen.h"

// The layout of `leveretctl top`.

namespace leveret::ctl {

// Three answers of the API.
struct TopSnapshot {
  JsonFields overview;
  Rows findings;  // worst first
  Rows queues;
};

struct TopOrder {
  // Selects the order of a sort key, or reverses it if it is selected already. Ignores other keys.
  void press(char pressed);

  char key = 'a';
  bool reversed = false;
};

// The screen for a terminal. It fits into `size`.
std::vector<ScreenLine> top_screen(const TopSnapshot& snapshot, TopOrder order, TerminalSize size);
// The lines for a pipe. Scripts read them, so their layout must not change.
std::vector<std::string> top_report(const TopSnapshot& snapshot, TerminalSize size);

}  // namespace leveret::ctl
