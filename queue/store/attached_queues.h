#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "queue/effects.h"
#include "queue/paging/page.h"
#include "queue/store/records/record_batch.h"

namespace leveret::queue {
class MessageQueue;
}

namespace leveret::queue::store {

// A queue as the store sees it. Its owner carries effects out, those for the store by giving them
// back to the QueueStore.
class StoredQueue {
 public:
  virtual ~StoredQueue() = default;
  virtual MessageQueue& core() = 0;
  // Effects of something the store told the core; deliveries may be possible now.
  virtual void store_answered(Effects& effects) = 0;
  // See MessageQueue::written(). By default, store_answered() follows.
  virtual void written(MessageSeq seq);
};

// Names a queue in the store: its StoreId, or a number beyond those if nothing of it outlives a
// restart.
using QueueKey = std::uint64_t;
inline bool is_durable(QueueKey key) {
  return (key >> 63) == 0;
}

// The queues of one QueueStore, and the journal files that their messages need.
class AttachedQueues {
 public:
  // `id`: 0 for a queue that is not durable.
  QueueKey attach(StoreId id, StoredQueue& queue);
  void detach(QueueKey key) {
    queues_.erase(key);
    paged_.erase(key);
  }
  // Null: the queue is gone.
  StoredQueue* find(QueueKey key) const;
  // The durable queues, and the others that may have pages.
  std::vector<QueueKey> durable_or_paged() const;
  // Calls command(MessageQueue&, Effects*), and has the queue's owner carry out the effects. False:
  // the queue is gone.
  template <typename Command>
  bool tell(QueueKey key, Command command) const {
    StoredQueue* queue = find(key);
    if (queue == nullptr) return false;
    Effects effects;
    command(queue->core(), &effects);
    queue->store_answered(effects);
    return true;
  }

  // The queue has stored a page. Without a key: some durable queue is being restored with pages.
  void note_pages(QueueKey key) { paged_.insert(key); }
  void note_pages() { has_unlisted_pages_ = true; }
  // Queues without pages cost nothing.
  void for_each_stored_page(const std::function<void(QueueKey, const Page&)>& visit);

  // One message more, or `count` fewer, need that journal file. 0 is no file.
  void need(std::uint32_t file) {
    if (file != 0) ++needed_[file];
  }
  void unneed(std::uint32_t file, std::uint64_t count = 1);
  // UINT32_MAX: no file is needed.
  std::uint32_t oldest_needed() const;

 private:
  void update_paged();

  boost::unordered_flat_map<QueueKey, StoredQueue*> queues_;
  boost::unordered_flat_set<QueueKey> paged_;
  bool has_unlisted_pages_ = false;
  QueueKey last_transient_ = 0;
  boost::unordered_flat_map<std::uint32_t, std::uint64_t> needed_;  // messages, by file
};

}  // namespace leveret::queue::store
