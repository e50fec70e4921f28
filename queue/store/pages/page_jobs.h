#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "queue/paging/paged_messages.h"
#include "queue/store/attached_queues.h"
#include "queue/store/pages/journal_pages.h"
#include "queue/store/read_outcome.h"
#include "queue/store/store_parts.h"

namespace leveret::queue::store {

// Pages of one loop's queues on their way to the worker, which writes and reads them, and back.
//
// Lifetime: a member of its QueueStore. Answers of the worker that come later are dropped.
class PageJobs final : public PageReader {
 public:
  PageJobs(const StoreParts& parts, AttachedQueues& queues) : parts_(parts), queues_(queues) {}

  // The memory for a read. It is held until the messages are there.
  using Claim = std::shared_ptr<const MemoryClaim>;

  // The effects of these names.
  void page_out(QueueKey key, PageNumber number);
  // After an error the queue still waits for the page, so then() must see to another attempt.
  void page_in(QueueKey key, PageNumber number, const OnReadOutcome& then,
               const Claim& claim = nullptr, IfUnreadable if_unreadable = IfUnreadable::kWait);
  void page_gone(QueueKey key);
  struct Read {
    std::vector<LoadedMessage> messages;
    std::vector<Damage> damages;
    DiskFailure error;  // Live messages are missing, but may be intact.
  };
  using OnRead = std::function<void(Read)>;
  // Reads a stored page; then() runs on the loop. The queue is told only if messages are lost.
  void read_page(QueueKey key, const PageLocation& where, const OnRead& then);
  std::optional<std::vector<LoadedMessage>> read_now(const PageLocation& where) override;

  JournalIndex& index() { return index_; }
  // write_pages() has something to do.
  bool has_pending() const { return !page_writes_.empty(); }
  // Gives the worker what page_out() has collected; then() runs on the loop after each file.
  // `wall`: wall clock minus monotonic clock, in milliseconds.
  void write_pages(std::int64_t wall, const std::function<void()>& then);
  std::uint64_t being_written() const { return jobs_; }
  // Pages on the disk that only wait for a state to be saved.
  std::size_t gone() const { return gone_.size(); }
  void add_gone(const PageLocation& where) { gone_.push_back(where); }
  // Keeps those that are being read: a read can outlast a compaction.
  std::vector<PageLocation> take_gone();

 private:
  // `urgent`: a client waits, so the read goes before the worker's other jobs.
  void post_read(QueueKey key, const PageLocation& where, bool urgent, const OnRead& then,
                 const Claim& claim = nullptr, IfUnreadable if_unreadable = IfUnreadable::kWait);
  // Null: the page is gone, or has moved. Visits all pages of the queue.
  const Page* page_at(QueueKey key, const PageLocation& where) const;
  void write_segment(std::vector<PageWrite> writes, std::int64_t wall,
                     const std::function<void()>& then);
  void pages_written(const std::vector<PageWrite>& pages,
                     const DiskResult<std::vector<PageLocation>>& written);

  const StoreParts& parts_;
  AttachedQueues& queues_;
  JournalIndex index_{parts_.journal->file_bytes()};
  std::vector<PageWrite> page_writes_;  // of this turn
  std::uint64_t jobs_ = 0;
  std::vector<PageLocation> gone_;
  std::multiset<std::pair<std::uint32_t, std::uint64_t>> reading_;  // by segment and offset
  // The pages that read_now() does not try again before that time.
  std::set<std::pair<std::uint32_t, std::uint64_t>> unreadable_;
  MonotonicMs unreadable_until_ = 0;
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace leveret::queue::store
