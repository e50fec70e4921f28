#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/containers/consumer_set.h"
#include "queue/entry.h"
#include "queue/memory/counted_allocator.h"

namespace leveret::queue {

struct Unacked {
  // HeldDeaths keeps its messages under this consumer, so the store need not write them again.
  static constexpr ConsumerId kHeldDeath{UINT64_MAX};

  Entry entry;
  ConsumerId consumer;  // 0: basic.get
};

// The delivered messages of one queue, by seq. take() gives the consumer its credit back.
class UnackedMessages {
 public:
  using Map =
      boost::unordered_flat_map<std::uint64_t, Unacked, std::hash<std::uint64_t>, std::equal_to<>,
                                CountedAllocator<std::pair<const std::uint64_t, Unacked>>>;

  explicit UnackedMessages(ConsumerSet& consumers) : consumers_(consumers) {}

  void add(Entry entry, ConsumerId consumer) {
    body_bytes_ += entry.message->body_size();
    // With a steady number of entries close to its limit the map rehashes every few erasures: 530
    // ns a message with 50 unacked, where a half empty one takes 65 ns. A large one has slack
    // enough with a part of that, and would take too much memory with all.
    constexpr std::size_t kSlackMost = 4096;
    const std::size_t wanted = by_seq_.size() + 2 + std::min(by_seq_.size(), kSlackMost);
    if (wanted > by_seq_.bucket_count()) by_seq_.reserve(wanted);
    const std::uint64_t seq = entry.seq.value;
    by_seq_.emplace(seq, Unacked{std::move(entry), consumer});
  }

  std::optional<Unacked> take(MessageSeq seq) {
    std::optional<Unacked> unacked = take_keeping_credit(seq);
    if (unacked) give_credit_back(unacked->consumer);
    return unacked;
  }
  void give_credit_back(ConsumerId consumer) {
    consumers_.change(consumer, [](QueueConsumer& it) { --it.unacked; });
  }
  // For a message that stays unacked, but is offloaded.
  [[gnu::always_inline]] std::optional<Unacked> take_keeping_credit(MessageSeq seq) {
    const auto at = by_seq_.find(seq.value);
    if (at == by_seq_.end()) return std::nullopt;
    Unacked unacked = std::move(at->second);
    by_seq_.erase(at);
    // A consumer without a prefetch count may have had millions.
    constexpr std::size_t kKeptBuckets = 4096;
    const std::size_t room = by_seq_.bucket_count();
    if (room > kKeptBuckets && by_seq_.size() < room / 16) by_seq_.rehash(by_seq_.size() * 4);
    body_bytes_ -= unacked.entry.message->body_size();
    return unacked;
  }

  const Unacked* find(std::uint64_t seq) const {
    const auto at = by_seq_.find(seq);
    return at == by_seq_.end() ? nullptr : &at->second;
  }
  bool contains(std::uint64_t seq) const { return by_seq_.contains(seq); }
  std::uint64_t size() const { return by_seq_.size(); }
  std::uint64_t body_bytes() const { return body_bytes_; }
  Map::iterator begin() { return by_seq_.begin(); }
  Map::iterator end() { return by_seq_.end(); }

 private:
  ConsumerSet& consumers_;
  Map by_seq_;
  std::uint64_t body_bytes_ = 0;
};

}  // namespace leveret::queue
