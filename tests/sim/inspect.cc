#include "tests/sim/inspect.h"

#include "queue/store/recovery/recovery.h"
#include "tests/sim/trace.h"

namespace leveret::sim {
namespace {

using namespace queue;
using namespace queue::store;

Found found(const RestoredQueue& queue, MessageSeq seq, const Message& message,
            std::uint32_t count) {
  return {lineage_of(message).id, seq.value, count, seq.value <= queue.delivered_up_to};
}

}  // namespace

Inspected inspect(Disk& disk) {
  Segments segments(disk, [] { return std::uint64_t{0}; });
  const auto recovered = recover(disk, segments, {.clean_up = false, .progress = {}});
  if (!recovered) throw Violation(recovered.error().what);
  if (recovered->refusal) throw Violation(*recovered->refusal);
  Inspected result;
  const auto on_damage = [&](const Damage& damage) {
    result.damage_reported = true;
    result.damaged_file = damage.file;
    trace("  damage in %s at %lu, %lu bytes: %s", damage.file.c_str(), damage.offset, damage.bytes,
          damage.what.c_str());
  };
  for (const Damage& damage : recovered->damages) on_damage(damage);
  result.damage_found = result.damage_reported;
  for (const Damage& cut : recovered->cuts) {
    result.damage_reported = true;
    result.damaged_file = cut.file;
    trace("  cut in %s at %lu, %lu bytes", cut.file.c_str(), cut.offset, cut.bytes);
  }
  for (const auto& file : recovered->journal_files)
    result.journal_ends[file.name.number] = file.bytes;
  for (const auto& [id, queue] : recovered->queues) {
    std::vector<Found>& here = result.queues[id];
    for (const Entry& entry : queue.entries) {
      here.push_back(found(queue, entry.seq, *entry.message, entry.delivery_count));
    }
    for (const Page& page : queue.pages) {
      if (page.resident) continue;
      std::uint64_t bytes = 0;
      for (const PageMessage& message : segments.read(id, page.location, on_damage)) {
        if (!page.alive.contains(message.seq.value)) continue;
        Entry entry = PageMessage(message).to_entry();
        page.apply_return(entry);
        here.push_back(found(queue, entry.seq, *entry.message, entry.delivery_count));
        bytes += message.message->body_size();
      }
      if (bytes != page.body_bytes && !result.damage_reported)
        throw Violation("a recovered page has a wrong byte count");
    }
  }
  return result;
}

}  // namespace leveret::sim
