#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/base/ids.h"
#include "queue/containers/loose_entries.h"
#include "queue/containers/ring.h"
#include "queue/entry.h"
#include "queue/paging/page.h"

namespace leveret::queue {

// The ready messages of one queue in delivery order: by priority if the queue has any, then by seq.
//
// A level is, from its front: what came back from consumers (delivered before everything else, so
// it goes first, sorted), the head in memory, pages on the disk, and the tail in memory. Without
// pages there is no tail: new messages go to the head.
// If a lot came back it goes to pages, too: the end of it, with the head, before all others.
// Messages that came back may also be offloaded. This class only counts those.
class ReadyList {
 public:
  // priority_max: 0 for a queue without priorities.
  // implicit_priorities: messages are sorted by implicit_priority_of().
  explicit ReadyList(std::uint8_t priority_max, bool implicit_priorities = false);
  bool has_implicit_priorities() const { return implicit_priorities_; }

  // REQUIRES: the entry's seq is greater than all pushed before.
  void push(Entry entry);
  // Back to its place.
  void put_back(Entry entry);
  bool precedes_head(std::size_t level, MessageSeq seq) const {
    return levels_[level].head.empty() || seq < levels_[level].head[0].seq;
  }
  bool empty() const { return count_ == 0; }
  // With those in pages.
  std::uint64_t size() const { return count_; }
  std::uint64_t body_bytes() const { return body_bytes_; }
  // Whether the bodies of the next `count` messages have at least `bytes`. Unless these are
  // all messages, the sum ends at the first page.
  bool front_holds(std::uint64_t count, std::uint64_t bytes) const;
  // Entries in memory: what is ready there and the gaps that take() left.
  std::size_t places() const;

  // The next one to deliver; null if there is none, or it is in a page.
  const Entry* front();
  // REQUIRES: front() is not null.
  Entry pop_front();
  // Levels of what is delivered first and last. REQUIRES: not empty.
  std::size_t highest();
  std::size_t lowest() const;
  // The oldest of that level: what an overflowing queue drops. Empty if it is in a page.
  // REQUIRES: the level is not empty.
  std::optional<Entry> pop_oldest(std::size_t level);
  // Takes a message out of the middle; empty if it is not ready, or in a page. `priority`: the
  // message's own.
  std::optional<Entry> take(MessageSeq seq, std::uint8_t priority);
  // Calls visit(Entry&) for each in memory, in no particular order.
  template <typename Visit>
  void for_each(Visit&& visit) {
    for (Level& level : levels_) {
      level.returned.for_each(visit);
      for (Ring<Entry>* ring : {&level.head, &level.tail}) {
        for (std::size_t i = 0; i < ring->size(); ++i) {
          if ((*ring)[i].message) visit((*ring)[i]);
        }
      }
    }
  }
  // All of a level in memory, in order: for_each() within one level.
  template <typename Visit>
  void for_each_in_order(std::size_t level, Visit&& visit) {
    levels_[level].returned.for_each(visit);
    for (Ring<Entry>* ring : {&levels_[level].head, &levels_[level].tail}) {
      for (std::size_t i = 0; i < ring->size(); ++i) {
        if ((*ring)[i].message) visit((*ring)[i]);
      }
    }
  }

  // Appends to *out the first entries of a level behind `after` and before `before` that are in
  // memory, in order, until it has `most`.
  void copy_between(std::size_t level, MessageSeq after, MessageSeq before, std::size_t most,
                    std::vector<Entry>* out) const;
  const std::vector<PageNumber>& pages(std::size_t level) const { return levels_[level].pages; }
  std::size_t levels() const { return levels_.size(); }
  std::size_t level_of(const Message& message) const;

  // Pages.

  // Takes entries out of memory whose images together have about `bytes`: from the end of the head,
  // or, where there are pages already, the beginning of the tail. `keep_head`: bytes that stay in
  // the head. They still count as ready; insert_page() says where they are. Empty: too few.
  std::vector<Entry> take_run(std::size_t level, std::uint64_t bytes, std::uint64_t keep_head);
  // The page holds the run that take_run() gave last.
  void insert_page(std::size_t level, PageNumber page);
  // Up to where the first `keep` bytes of what stands before the pages reach, if `more` that came
  // back follow them, or much more than is read from pages ahead of consumers.
  std::optional<MessageSeq> keep_before_pages(std::size_t level, std::uint64_t keep,
                                              std::uint64_t more) const;
  // As take_run(), of what stands before the pages: the last of it, and nothing up to `last_kept`.
  // insert_first_page() says where they are.
  std::vector<Entry> take_returned(std::size_t level, std::uint64_t bytes, MessageSeq last_kept);
  void insert_first_page(std::size_t level, PageNumber page);
  // The last entry before the pages. Without pages: the last one that has a copy in a page.
  const Entry* last_to_unload(std::size_t level) const;
  // Lists the resident page of that entry in place of its messages, which reach from `first` to
  // `last`. False: some of them are not ready, or others lie between them.
  bool unload(const Page& page, std::uint64_t first, std::uint64_t last);
  // A page behind all others, its messages not counted yet (recovery).
  void append_page(const Page& page);
  // Adds the messages of a listed page to the totals.
  void count_page(const Page& page);
  // The page whose messages come next and how many are in memory before them; 0: none.
  PageNumber first_page(std::size_t level) const;
  std::uint64_t before_first_page(std::size_t level) const;
  // The messages of the first page are in memory again. `count` and `body_bytes`: what the page
  // counted for; entries may be fewer.
  void load_first_page(std::size_t level, std::vector<Entry> entries, std::uint64_t count,
                       std::uint64_t body_bytes);
  // Messages in a page went while they were there.
  void forget_in_page(std::size_t level, std::uint64_t count, std::uint64_t body_bytes);
  void remove_page(std::size_t level, PageNumber page);

  // For OffloadedMessages. `first_left`: the lowest seq of those that remain, or kEverything.
  void add_offloaded(std::size_t level, std::uint64_t seq, std::uint64_t body_bytes);
  void remove_offloaded(std::size_t level, std::uint64_t body_bytes, std::uint64_t first_left);
  std::uint64_t first_offloaded(std::size_t level) const { return levels_[level].first_offloaded; }

  // For queues that are not read in order.

  // In such a queue, the entries that came back may lie anywhere in their level, even inside the
  // range of a page. They are then called loose. front(), pop_oldest() and take_returned() do not
  // allow for that.
  const LooseEntries& loose(std::size_t level) const { return levels_[level].returned; }
  template <typename Visit>
  void for_each_loose(std::size_t level, Visit visit) {
    levels_[level].returned.for_each(visit);
  }
  // With those in pages.
  std::uint64_t size(std::size_t level) const { return levels_[level].count; }
  // The first entry of the level in memory whose seq is at least `from`; null: none.
  const Entry* first_from(std::size_t level, MessageSeq from) const;
  // Makes all entries of the level loose, so that a page may be inserted anywhere.
  void loosen(std::size_t level);
  // REQUIRES: `entries` are sorted by seq.
  void add_loose(std::size_t level, std::vector<Entry> entries);
  // As take_run(), of the loose entries from `first` to `last`.
  std::vector<Entry> take_loose(std::size_t level, std::uint64_t first, std::uint64_t last);
  void insert_page_at(std::size_t level, std::size_t index, PageNumber page);

 private:
  struct Level {
    LooseEntries returned;
    Ring<Entry> head;
    std::vector<PageNumber> pages;  // an empty deque would cost every idle queue 600 bytes
    Ring<Entry> tail;
    std::uint64_t count = 0;
    std::uint64_t first_offloaded = kEverything;
    std::size_t gaps = 0;  // that take() left in the rings since close_gaps(), at most
  };

  Level& level_for(const Message& message);
  Entry pop(Level& level);
  // Null: the first message of the level is on the disk.
  static const Entry* front_of(const Level& level) {
    const Entry* first = !level.returned.empty() ? &*level.returned.begin()
                         : level.head.empty()    ? nullptr
                                                 : &level.head[0];
    return first != nullptr && first->seq.value < level.first_offloaded ? first : nullptr;
  }
  void pages_gone(Level& level);
  // The place of the first entry that is not before `seq`.
  static std::size_t place_of(const Ring<Entry>& ring, MessageSeq seq);
  static void drop_gaps(Ring<Entry>& ring);
  static void close_gaps(Level& level);
  void note_added(const Entry& entry);
  void note_removed(Level& level, const Entry& entry);

  std::vector<Level> levels_;  // by priority
  std::size_t highest_ = 0;    // no level above it has a message
  std::uint64_t count_ = 0;
  std::uint64_t body_bytes_ = 0;
  bool implicit_priorities_;
};

}  // namespace leveret::queue
