#include "server/core/alarms/object_memory.h"

#include <algorithm>
#include <utility>

#include "server/runtime/process/memory.h"

namespace leveret::server {
namespace {

std::uint64_t excess_of(std::uint64_t amount, std::uint64_t over) {
  return amount - std::min(amount, over);
}

}  // namespace

ObjectMemory::Decision ObjectMemory::review(const Sample& sample) {
  const std::uint64_t watermark = sample.watermark;
  Decision decision{.alarm_at = watermark};
  const std::uint64_t peak = std::exchange(peak_, 0);
  if (is_meant_to_block(watermark)) return decision;

  const std::uint64_t fixed = excess_of(sample.resident, sample.messages);
  const std::uint64_t quarter = watermark / 4;
  if (sample.objects >= quarter) {
    const std::uint64_t for_messages =
        std::min(watermark / 8, excess_of(sample.available, watermark) / 4);
    decision.alarm_at = std::max(watermark, std::min(fixed, watermark) + for_messages);
  }
  const std::uint64_t room =
      std::max(excess_of(watermark, fixed), excess_of(quarter, sample.objects));
  const std::uint64_t small_holder = watermark / 64;
  if (room > 0) {
    // This only stops a leak that would pass the watermark before the next sample.
    decision.ceiling = sample.largest_holder + room + small_holder;
    return decision;
  }
  peak_ = peak != 0 ? peak : sample.largest_holder;
  const double share =
      static_cast<double>(excess_of(watermark + quarter, fixed)) / static_cast<double>(quarter);
  decision.ceiling =
      std::max(static_cast<std::uint64_t>(static_cast<double>(peak_) * share), small_holder);
  decision.is_full = true;
  return decision;
}

}  // namespace leveret::server
