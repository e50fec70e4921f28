#include "queue/store/attached_queues.h"

#include <algorithm>

#include "protocol/base/assert.h"
#include "queue/message_queue.h"

namespace leveret::queue::store {

void StoredQueue::written(MessageSeq seq) {
  core().written(seq);
  Effects none;
  store_answered(none);
}

QueueKey AttachedQueues::attach(StoreId id, StoredQueue& queue) {
  const QueueKey key = id != 0 ? id : (QueueKey{1} << 63 | ++last_transient_);
  queues_[key] = &queue;
  return key;
}

StoredQueue* AttachedQueues::find(QueueKey key) const {
  const auto at = queues_.find(key);
  return at == queues_.end() ? nullptr : at->second;
}

void AttachedQueues::unneed(std::uint32_t file, std::uint64_t count) {
  if (file == 0) return;
  const auto at = needed_.find(file);
  LEVERET_ASSERT(at != needed_.end() && at->second >= count);
  if ((at->second -= count) == 0) needed_.erase(at);
}

std::vector<QueueKey> AttachedQueues::durable_or_paged() const {
  std::vector<QueueKey> found;
  found.reserve(queues_.size());
  for (const auto& [key, queue] : queues_) {
    if (is_durable(key) || paged_.contains(key)) found.push_back(key);
  }
  return found;
}

void AttachedQueues::for_each_stored_page(const std::function<void(QueueKey, const Page&)>& visit) {
  update_paged();
  for (const QueueKey key : paged_) {
    find(key)->core().pages().for_each_page([&](const Page& page) {
      if (page.stored) visit(key, page);
    });
  }
}

void AttachedQueues::update_paged() {
  if (std::exchange(has_unlisted_pages_, false)) {
    for (const auto& [key, queue] : queues_) {
      if (queue->core().pages().has_pages()) paged_.insert(key);
    }
  }
  boost::unordered::erase_if(
      paged_, [this](QueueKey key) { return !find(key)->core().pages().has_pages(); });
}

std::uint32_t AttachedQueues::oldest_needed() const {
  std::uint32_t oldest = UINT32_MAX;
  for (const auto& [file, count] : needed_) oldest = std::min(oldest, file);
  return oldest;
}

}  // namespace leveret::queue::store
