#pragma once

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/selection_rig.h"

namespace leveret::queue::test {

using Delivered = std::vector<std::uint64_t>;

// A queue on a disk that answers at once. It pages out whatever exceeds kBudget.
class SelectingQueue {
 public:
  static constexpr std::uint64_t kBudget = 64 * 1024;

  explicit SelectingQueue(config::QueueSettings with = {})
      : settings(std::move(with)),
        queue({.settings = settings, .page_sizes = {8192, 1024}, .field_reader = &reader}, now),
        disk(queue) {}

  void publish(std::string_view colour, std::string_view group = "", std::int64_t expiration = -1) {
    queue.publish(Message::create({.exchange = group,
                                   .routing_key = colour,
                                   .properties = kNoProperties,
                                   .expiration_ms = expiration},
                                  ""),
                  now, &effects);
    follow();
  }
  ConsumerId consume(std::string_view rule, ConsumerSpec spec = {}) {
    if (!rule.empty()) spec.selector = selector_of(rule);
    return queue.add_consumer(spec, now);
  }
  void ack(std::uint64_t seq) { queue.ack(MessageSeq(seq), &effects); }
  void reject(std::uint64_t seq) {
    queue.requeue(std::array{MessageSeq(seq)}, ReturnKind::kFailed, now, &effects);
  }
  // Returns the seqs that were delivered since the last call.
  Delivered run() {
    for (bool busy = true; busy;) {
      busy = queue.pump(now, 100, &effects);
      follow();
      busy |= disk.finish_read(now, &effects);
      follow();
    }
    return std::exchange(delivered, {});
  }
  void advance(MonotonicMs ms) {
    now += ms;
    while (queue.next_deadline().value_or(kNever) <= now) queue.on_timer(now, &effects);
  }
  SelectionCounts counts() const { return queue.selection_counts().value_or(SelectionCounts()); }

  MonotonicMs now = 0;
  NameReader reader;
  config::QueueSettings settings;
  MessageQueue queue;
  PageDisk disk;
  Effects effects;
  Delivered delivered;
  std::vector<ConsumerId> receivers;
  std::uint64_t page_reads = 0;
  std::uint64_t page_writes = 0;
  std::uint64_t peak_bytes = 0;

 private:
  void follow() {
    const std::uint64_t bytes = queue.storage().bytes_in_memory();
    peak_bytes = std::max(peak_bytes, bytes);
    if (bytes > kBudget) queue.storage().page_out(bytes - kBudget / 2, &effects);
    while (!effects.empty()) {
      for (const Effect& effect : std::exchange(effects, {})) {
        disk.note(effect);
        page_reads += effect.kind == Effect::Kind::kPageIn ? 1 : 0;
        page_writes += effect.kind == Effect::Kind::kPageOut ? 1 : 0;
        if (effect.kind != Effect::Kind::kDeliver) continue;
        delivered.push_back(effect.seq.value);
        receivers.push_back(effect.consumer);
      }
      disk.finish_writes(false, &effects);
    }
  }
};

}  // namespace leveret::queue::test
