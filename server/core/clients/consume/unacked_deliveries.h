#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "protocol/base/ids.h"
#include "queue/memory/counted_allocator.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

// Deliveries of one channel that the client has not settled, by delivery tag.
//
// Tags are handed out in order, so the list is sorted; a settled entry in the middle is marked and
// goes when everything before it has gone, or when marks outnumber what is alive.
class UnackedDeliveries {
 public:
  struct Entry {
    std::uint64_t tag = 0;
    QueueId queue;
    MessageSeq seq;
    ConsumerKey consumer = 0;  // 0: basic.get
    // Of a stored message whose queue lives on another loop: its queue in the store; else 0.
    std::uint64_t store_key = 0;
    bool settled = false;
    std::uint32_t delivered_at = 0;  // the low bits of MonotonicMs, which wrap in 49 days
  };

  void add(const Entry& entry) {
    if (!entries_) [[unlikely]]
      entries_ = std::make_unique<Entries>();
    entries_->push_back(entry);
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
  // Entries taken before are outstanding again (a rollback).
  void put_back(std::vector<Entry> entries);

  // The oldest unsettled entry for which found(entry) is true, or null.
  template <typename Found>
  const Entry* find_oldest(Found found) const {
    if (empty()) return nullptr;
    for (const Entry& entry : *entries_) {
      if (!entry.settled && found(entry)) return &entry;
    }
    return nullptr;
  }

  std::size_t size() const { return alive_; }
  bool empty() const { return alive_ == 0; }

 private:
  using Entries = std::deque<Entry, queue::CountedAllocator<Entry>>;

  void drop_settled();

  // Made for the first entry, because even an empty deque allocates a block.
  std::unique_ptr<Entries> entries_;
  std::size_t alive_ = 0;
  std::size_t skipped_ = 0;  // Marks that take_range() has passed since it last removed them.
};

}  // namespace leveret::server
