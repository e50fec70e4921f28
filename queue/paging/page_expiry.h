#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "queue/containers/deadlines.h"
#include "queue/containers/ready_list.h"
#include "queue/paging/page_table.h"
#include "queue/queue_options.h"

namespace leveret::queue {

// Brings the messages in pages into the queue's Deadlines before they expire.
//
// A page is read when a message in it is due. With random expirations that would happen again and
// again. So the messages that are due next stay in memory, and pages are read one at a time.
class PageExpiry {
 public:
  // A place in the order of expiry.
  struct DuePoint {
    MonotonicMs at = kNever;
    std::uint64_t seq = 0;
    auto operator<=>(const DuePoint&) const = default;
  };

  PageExpiry(const config::QueueSettings& settings, const PageTable& table, ReadyList& ready,
             Deadlines& deadlines, const Budget& budget)
      : settings_(settings), table_(table), ready_(ready), deadlines_(deadlines), budget_(budget) {}

  // For an entry that is about to join the ready list.
  void add_deadline(const Entry& entry);
  // Forgets the deadlines of messages that are not in memory, once they are the majority.
  void prune_deadlines();
  // No page has a message that expires before.
  MonotonicMs deadline() const { return pages_deadline_; }
  // When expiry has something to do, given the next deadline of a message in memory.
  std::optional<MonotonicMs> next_look(std::optional<MonotonicMs> in_memory) const;
  // Takes what is due, or soon, out of pages in memory, and has one read that is not.
  void look_at_due_pages(MonotonicMs now, Effects* effects);
  // The first message that is due but must be read; nothing expires behind it.
  const DuePoint& unread_due() const { return unread_due_; }
  // What take_soon() would return. Valid until the next change.
  const Entry* find_soon(MessageSeq seq) const {
    const auto at = soon_.find(seq.value);
    return at == soon_.end() ? nullptr : &at->second;
  }
  // The queue's time to live has changed.
  void review_deadlines();

  // For a page that has left memory.
  void note_deadline(const Page& page);
  // The page has been read. Returns whether expiry was waiting for it.
  bool note_read(PageNumber number);
  // For a message of a page that has become resident.
  void note_loaded(const Entry& entry) {
    if (!soon_.empty()) take_soon(entry.seq.value);
    deadlines_.add_entry(entry);
  }
  // Of a page that is not resident, keeps messages that are due or next to be so in memory.
  // `entries`: all of the page that are alive.
  void keep_soon(Page& page, std::vector<Entry> entries, MonotonicMs now);
  std::optional<Entry> take_soon(std::uint64_t seq);
  void forget_soon();

 private:
  MonotonicMs page_deadline(const Page& page) const;

  const config::QueueSettings& settings_;
  const PageTable& table_;
  ReadyList& ready_;
  Deadlines& deadlines_;
  const Budget& budget_;
  MonotonicMs pages_deadline_ = kNever;  // no page has a message that expires before
  // Messages of pages that are not resident, by seq: those that are due next, so that a page is not
  // read again for each. Some may have gone with their page.
  boost::unordered_flat_map<std::uint64_t, Entry, std::hash<std::uint64_t>, std::equal_to<>,
                            CountedAllocator<std::pair<const std::uint64_t, Entry>>>
      soon_;
  // For each of the settings' earlier TTLs: a seq below which all messages have that TTL or a
  // longer one. Without it, every page of a backlog would be read when the new TTL first ends.
  std::vector<std::uint64_t> earlier_seqs_;
  DuePoint unread_due_;
  PageNumber due_page_ = 0;  // where that is; 0: there is none
  bool reading_due_page_ = false;
  MonotonicMs read_due_at_ = 0;  // the next page is not read for that before
};

}  // namespace leveret::queue
