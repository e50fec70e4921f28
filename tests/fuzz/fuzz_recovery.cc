#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>

#include "queue/store/recovery/recovery.h"
#include "tests/fuzz/store_input.h"

namespace fuzz_recovery {

// Any files of the store: recovery comes to an end, and once it has cleaned up, a second one finds
// the same.

namespace {

using namespace leveret;
using namespace leveret::queue::store;

std::string describe(const Recovered& recovered, Segments& segments) {
  std::map<StoreId, std::string> queues;
  for (const auto& [id, queue] : recovered.queues) {
    std::map<std::uint64_t, std::string> messages;
    for (const queue::Entry& entry : queue.entries) {
      if (entry.message == nullptr) std::abort();
      messages[entry.seq.value] = entry.message->body();
    }
    for (const queue::Page& page : queue.pages) {
      if (page.resident) continue;
      for (const PageMessage& message : segments.read(id, page.location, [](const Damage&) {})) {
        if (page.alive.contains(message.seq.value)) {
          messages.emplace(message.seq.value, message.message->body());
        }
      }
    }
    std::string text = std::to_string(queue.delivered_up_to);
    for (const auto& [seq, body] : messages) text += " " + std::to_string(seq) + ":" + body;
    if (!messages.empty()) queues[id] = text;
  }
  std::string all;
  for (const auto& [id, text] : queues) all += std::to_string(id) + " = " + text + "\n";
  return all + recovered.refusal.value_or("");
}

std::string restart(FakeDisk& disk, bool clean_up) {
  Segments segments(disk, [] { return std::uint64_t{5}; });
  const auto recovered = recover(disk, segments, {.clean_up = clean_up, .progress = {}});
  if (!recovered) std::abort();
  return describe(*recovered, segments);
}

}  // namespace

extern "C" int leveret_fuzz_recovery(const std::uint8_t* data, std::size_t size) {
  FakeDisk disk;
  put_fuzz_files({reinterpret_cast<const char*>(data), size}, &disk);
  const std::string before = restart(disk, false);
  if (restart(disk, true) != before) std::abort();
  if (restart(disk, true) != before) std::abort();
  return 0;
}

}  // namespace fuzz_recovery
