#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/base/ids.h"
#include "queue/memory/counted_allocator.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

// Deliveries of one channel that the client has not settled, by delivery tag.
//
// Tags are handed out in order, so the list is sorted; a settled entry in the middle is marked and
// goes when everything before it has gone, or when marks outnumber what is alive. A delivery takes
// 24 bytes, because those of one consumer share a Source.
class UnackedDeliveries {
 public:
  struct Entry {
    std::uint64_t tag = 0;
    QueueId queue;
    MessageSeq seq;
    ConsumerKey consumer = 0;  // 0: basic.get
    // Of a stored message whose queue lives on another loop: its queue in the store; else 0.
    std::uint64_t store_key = 0;
    std::uint32_t delivered_at = 0;  // the low bits of MonotonicMs, which wrap in 49 days
  };

  // A caller that may take millions of entries takes at most so many at a time. No prefetch limit
  // is higher.
  static constexpr std::size_t kStep = 65536;

  void add(const Entry& entry) {
    if (!state_) [[unlikely]]
      state_ = std::make_unique<State>();
    state_->entries.push_back(pack(entry));
    ++alive_;
  }

  // Moves the entry to *out. False: unknown or settled already.
  bool take(std::uint64_t tag, std::vector<Entry>* out);
  // Every unsettled entry up to `tag`; all of them for tag 0. False: `tag` itself is not 0 and not
  // outstanding, which RabbitMQ refuses for multiple, too.
  bool take_up_to(std::uint64_t tag, std::vector<Entry>* out);
  // Every unsettled entry from `first` up to and including `last`. Tags without an entry cost
  // nothing.
  void take_range(std::uint64_t first, std::uint64_t last, std::vector<Entry>* out);
  void take_all(std::vector<Entry>* out);
  // The tag up to which the next step goes on the way to `tag`. It is `tag` itself for the last
  // step, and if take_up_to() would refuse that.
  std::uint64_t step_toward(std::uint64_t tag) const;
  // REQUIRES: !empty().
  std::uint64_t newest_tag() const;
  // Entries taken before are outstanding again (a rollback).
  void put_back(std::vector<Entry> entries);

  // The oldest unsettled entry for which found(entry) is true.
  template <typename Found>
  std::optional<Entry> find_oldest(Found found) const {
    if (empty()) return std::nullopt;
    for (const Packed& packed : state_->entries) {
      if (packed.is_settled()) continue;
      if (const Entry entry = unpack(packed); found(entry)) return entry;
    }
    return std::nullopt;
  }

  std::size_t size() const { return alive_; }
  bool empty() const { return alive_ == 0; }

 private:
  struct Source {
    std::uint64_t store_key = 0;
    QueueId queue;
    ConsumerKey consumer = 0;

    bool operator==(const Source&) const = default;
    friend std::size_t hash_value(const Source& source) {
      return std::hash<QueueId>()(source.queue) + source.consumer;
    }
  };
  struct Packed {
    static constexpr std::uint32_t kSettled = UINT32_MAX;
    bool is_settled() const { return source == kSettled; }

    std::uint64_t tag = 0;
    MessageSeq seq;
    std::uint32_t delivered_at = 0;
    std::uint32_t source = 0;
  };
  using Entries = std::deque<Packed, queue::CountedAllocator<Packed, queue::EntryCount>>;
  struct State {
    Entries entries;
    std::vector<Source> sources{1};
    std::uint32_t last_source = 0;
    // Empty while there are few sources.
    boost::unordered_flat_map<Source, std::uint32_t> by_source;
  };

  Packed pack(const Entry& entry) {
    const Source source{entry.store_key, entry.queue, entry.consumer};
    if (state_->sources[state_->last_source] != source) [[unlikely]]
      choose_source(source);
    return {entry.tag, entry.seq, entry.delivered_at, state_->last_source};
  }
  Entry unpack(const Packed& packed) const {
    const Source& source = state_->sources[packed.source];
    return {packed.tag,      source.queue,     packed.seq,
            source.consumer, source.store_key, packed.delivered_at};
  }
  // Sets last_source.
  void choose_source(const Source& source);
  void forget_unused_sources();
  // The end, unless the tag is unsettled.
  Entries::iterator find(std::uint64_t tag) const;
  void drop_settled();

  // Made for the first entry, because even an empty deque allocates a block.
  std::unique_ptr<State> state_;
  std::size_t alive_ = 0;
  std::size_t skipped_ = 0;  // Marks that take_range() has passed since it last removed them.
};

}  // namespace leveret::server
