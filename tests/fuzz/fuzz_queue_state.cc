#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "queue/store/queue_state.h"

namespace fuzz_queue_state {

// Any payload of a saved state's record: none, or states that say the same when they are written
// again.

extern "C" int leveret_fuzz_queue_state(const std::uint8_t* data, std::size_t size) {
  using namespace leveret::queue::store;
  std::vector<QueueState> states;
  if (!parse_queue_states({reinterpret_cast<const char*>(data), size}, &states)) return 0;
  std::string payload;
  for (const QueueState& state : states)
    append_queue_state(state, &payload, size % 2 == 0 ? kFirstFormat : kCompactFormat);
  std::vector<QueueState> again;
  if (!parse_queue_states(payload, &again) || again.size() != states.size()) std::abort();
  for (std::size_t i = 0; i < states.size(); ++i) {
    if (again[i].queue != states[i].queue || again[i].pages.size() != states[i].pages.size()) {
      std::abort();
    }
    for (std::size_t k = 0; k < states[i].pages.size(); ++k) {
      if (again[i].pages[k].location.total_bytes() != states[i].pages[k].location.total_bytes())
        std::abort();
      if (again[i].pages[k].count != states[i].pages[k].count) std::abort();
      if (again[i].pages[k].alive.words() != states[i].pages[k].alive.words()) std::abort();
    }
  }
  return 0;
}

}  // namespace fuzz_queue_state
