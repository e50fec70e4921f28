#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "queue/containers/delivery_mark.h"
#include "queue/paging/page_expiry.h"
#include "queue/paging/page_survey.h"

namespace leveret::queue {

// What the store still has of a queue when the broker starts.
struct RestoredQueue {
  std::uint64_t last_seq = 0;
  // Messages up to this one may have been delivered.
  std::uint64_t delivered_up_to = 0;
  // By their first seqs. The messages of a resident one are among the entries. Pages of one level
  // that are not resident do not overlap.
  std::vector<Page> pages;
  // By seq. `page`: counts from 1, a resident one. One that is neither in a page nor in a journal
  // file is appended again.
  std::vector<Entry> entries;
  // Messages of resident pages that were not kept in memory. `page` counts from 1 here, too.
  std::vector<std::pair<MessageSeq, Offloaded>> offloaded = {};
  // Seqs that were appended again after their ack. The file with the ack may be deleted first.
  std::vector<std::uint64_t> acks_to_repeat = {};
};

// The messages of one queue that are in pages on the disk, and their ways between memory, pages and
// the journal. The queue's ready list knows where in its order each page stands.
//
// Lifetime: a member of its MessageQueue, as is all that it refers to.
class PagedMessages {
 public:
  // Journal files, and how many of a page's messages no longer need each.
  using Released = std::vector<std::pair<std::uint32_t, std::uint32_t>>;
  // The greatest seq of a level that is unacknowledged; 0: none is.
  using LastUnacked = std::function<MessageSeq(std::size_t level)>;

  PagedMessages(const QueueOptions& options, const config::QueueSettings& settings,
                ReadyList& ready, Deadlines& deadlines, const DeliveryMark& mark)
      : settings_(settings),
        ready_(ready),
        mark_(mark),
        page_sizes_(options.page_sizes),
        journal_file_(options.journal_file),
        budget_(*options.budget),
        reader_(options.page_reader),
        expiry_(settings, table_, ready, deadlines, budget_),
        survey_(table_, options.page_reader) {}

  PageExpiry& due() { return expiry_; }
  const PageExpiry& due() const { return expiry_; }
  PageSurvey& survey() { return survey_; }

  // Of the ready messages that are in pages only.
  std::uint64_t count() const { return table_.count; }
  std::uint64_t body_bytes() const { return table_.body_bytes; }
  // Resident pages count, too.
  bool has_pages() const { return !table_.pages.empty(); }
  const PageSizes& sizes() const { return page_sizes_; }
  const Page* find_page(PageNumber number) const { return table_.find(number); }
  Page* page_of(const Entry& entry) const {
    return entry.page == 0 ? nullptr : table_.find(entry.page);
  }
  // Calls visit(const Page&) for each.
  template <typename Visit>
  void for_each_page(Visit&& visit) const {
    for (const auto& [number, page] : table_.pages) visit(*page);
  }
  // The messages of a page that is not stored yet.
  std::vector<Entry> alive_in_run(const Page& page) const;
  // The message as its page has it.
  Entry entry_of(const Page& page, LoadedMessage message) const;
  PageReader* reader() const { return reader_; }

  // Offloaded messages: paged_messages_random_access.cc.

  // Null if the queue has never had any.
  OffloadedMessages* offloaded() const { return table_.offloaded.get(); }
  OffloadedMessages& start_offloading();
  // Null: the message is not offloaded.
  const Offloaded* find_offloaded(std::uint64_t seq) const {
    return table_.offloaded ? table_.offloaded->find(seq) : nullptr;
  }
  // Null unless the page exists, and has offloaded messages.
  Page* page_with_offloaded(PageNumber number) const {
    Page* page = table_.find(number);
    return page != nullptr && page->offloaded > 0 ? page : nullptr;
  }
  Page& page_of(const Offloaded& message) const { return *table_.find(message.page); }
  // `loaded`: the same message from its page.
  Entry entry_of(const Offloaded& message, LoadedMessage loaded) const;
  // The message leaves its page unread. Returns an entry without a message, for Departures.
  Entry remove_offloaded(std::uint64_t seq, Effects* effects);
  // Settles the offloaded ready messages up to `last` of that page, or of all pages for 0.
  void purge_offloaded(PageNumber page, std::uint64_t last, Deduplication* deduplication,
                       Effects* effects);

  // To the disk and back; QueueStorage has the contracts of the functions that it passes on.

  std::uint64_t page_out(std::uint64_t bytes, const PageSizes& sizes,
                         const LastUnacked& last_unacked, Effects* effects);
  // Writes what stands between `last_kept` and the level's listed pages to pages of its own, up to
  // about *bytes, which it reduces. REQUIRES: no unacked or offloaded message lies behind that seq.
  void page_out_behind(std::size_t level, MessageSeq last_kept, std::uint64_t page_bytes,
                       std::uint64_t* bytes, Effects* effects);
  void page_stored(PageNumber number, const PageLocation& where, Released* released,
                   Effects* effects);
  // Compaction has read a stored page, which is now at `where`. REQUIRES: the page exists.
  void page_moved(PageNumber number, PageLocation where, std::uint64_t header_bytes);
  // True: the page is forgotten, and each entry in memory that names it needs leave_failed().
  bool page_failed(PageNumber number, Effects* effects);
  void leave_failed(Entry& entry, Effects* effects);
  // Has the next page read if what is in memory before it runs low.
  // `is_awaited`: a client waits for the first message, so its page is read even if memory is
  // short.
  void read_ahead(Effects* effects, bool is_awaited = false);
  bool may_read_ahead(const Page& page) const {
    return !page.stored || budget_.may_read_ahead(page.memory_to_read());
  }
  // True: its messages are in memory. REQUIRES: the level has a page.
  bool read_first_page(std::size_t level, Effects* effects);
  enum class Loaded : std::uint8_t { kInVain, kForExpiry, kForSurvey, kIntoMemory };
  // `deduplication` may be null, here and below.
  Loaded page_loaded(PageNumber number, std::vector<LoadedMessage> messages, MonotonicMs now,
                     Deduplication* deduplication, Effects* effects);
  // The message is not its page's any more.
  void settle_in_page(const Entry& entry, Effects* effects);
  // Takes a message that is in a page only off the ready list. Empty: it is in none.
  std::optional<Entry> take(const Entry& shown);
  // The first page in the ready list of that level with a message behind `after`; null: none.
  const Page* page_behind(std::size_t level, MessageSeq after) const;
  // Settles all that is in pages only.
  void purge(Deduplication* deduplication, Effects* effects);
  // The same for one page. REQUIRES: it is not resident.
  void purge_page(PageNumber number, Deduplication* deduplication, Effects* effects) {
    settle_page(*table_.pages.at(number), deduplication, effects);
  }
  // The same for its messages up to `last`. The size of the others is unknown until they are read.
  // REQUIRES: it is stored.
  void purge_page_up_to(PageNumber number, MessageSeq last, Deduplication* deduplication,
                        Effects* effects);
  // Where pages were that nobody needs any more; for kPageGone.
  std::vector<PageLocation> take_gone_pages() { return std::exchange(gone_pages_, {}); }

  // For queues that are not read in order: paged_messages_random_access.cc. See ReadyList::loose().

  // A ready message, in memory or in a page.
  struct Located {
    std::uint64_t seq = kEverything;  // kEverything: there is no such message.
    const Entry* entry = nullptr;     // Valid until the ready list changes.
    PageNumber page = 0;              // Set if there is no entry.
  };
  // The first ready message of the level whose seq is at least `from`.
  Located locate(std::size_t level, std::uint64_t from) const;
  // The first page that the level lists whose range ends at `seq` or later; null: none.
  const Page* page_reaching(std::size_t level, std::uint64_t seq) const;
  // Makes loose entries of the messages in a listed page. False: ask again after page_loaded().
  bool fetch(PageNumber number, Effects* effects);
  // As fetch(), for a page that is to be written again together with other messages.
  void fetch_to_merge(PageNumber number, Effects* effects);
  // The entry now differs from its copy in its page.
  void note_changed(const Entry& entry);
  // Fetched pages that the disk still has as they are in memory.
  // `or_restorable`: also all others whose messages a read would bring back as they are.
  std::vector<const Page*> unchanged_pages(std::size_t level, bool or_restorable = false) const;
  // Undoes fetch() if it can. Returns the bytes that it has freed. REQUIRES: an unchanged page.
  std::uint64_t unload(PageNumber number);
  // Writes messages that are not loose to pages at the end of the level. Returns their bytes.
  std::uint64_t page_out_newest(std::size_t level, std::uint64_t bytes, const PageSizes& sizes,
                                Effects* effects);
  // Writes the entries from `first` to `last` to one page. REQUIRES: all entries of the level are
  // loose, and no listed page overlaps that range.
  void page_out_loose(std::size_t level, std::uint64_t first, std::uint64_t last, Effects* effects);

  // The journal, and recovery: paged_messages_journal.cc.

  std::uint32_t journal_file() const { return journal_file_ == nullptr ? 0 : *journal_file_; }
  // 0: a stored page has the message.
  std::uint32_t needed_journal_file(const Entry& entry) const;
  // Moves the message from its page or its journal file to the current one.
  void append_again(Entry& entry, Effects* effects);
  // Stores the delivery count and the retry time of a message that a consumer has returned.
  void store_return(Entry& entry, Effects* effects);
  // The same for an offloaded one. REQUIRES: Budget::may_store_return_in_page().
  void store_return(MessageSeq seq, const Offloaded& message, Effects* effects);
  // The entries, sorted by seq, stay in memory. They leave the pages that they were in.
  void copy_to_pages(std::size_t level, const std::vector<Entry*>& entries, Effects* effects);
  void write_failed_again(Effects* effects);
  // Fills the ready list with the pages, and with the entries for which is_ready() is true. Returns
  // true if entries lie inside pages, so that the list cannot be read from its front.
  bool restore(RestoredQueue restored, const std::function<bool(const Entry&)>& is_ready,
               Effects* effects);

  // Takes a message that PageExpiry has found. Empty: no page has it any more.
  std::optional<Entry> take_expired(MessageSeq seq, Effects* effects);

 private:
  Page& add_page(std::size_t level, std::shared_ptr<const std::vector<Entry>> run, bool resident);
  // Where page_reaching() stands in the level's list, or the size of that list.
  std::size_t index_reaching(std::size_t level, std::uint64_t seq) const;
  // How much of the front of each level stays in memory, if a queue with one level keeps `bytes`.
  std::uint64_t keep_bytes_per_level(std::uint64_t bytes) const;
  // False if the queue has too little in memory for page_out_returned() to find anything.
  bool may_have_excess_before_pages(std::size_t level, const PageSizes& sizes) const;
  // Drops the copies of stored pages from a level that is read in order. Writes nothing.
  void unload_in_order(std::size_t level, bool keeps_first, const LastUnacked& last_unacked,
                       std::uint64_t* bytes);
  // For a page that has just been listed again.
  void note_unloaded(Page& page, SeqSet alive);
  // What came back from consumers.
  void page_out_returned(std::size_t level, const PageSizes& sizes, const LastUnacked& last_unacked,
                         std::uint64_t* bytes, Effects* effects);
  // Makes a page of what is ready no more in memory.
  PageNumber move_to_page(std::size_t level, std::vector<Entry> taken, std::uint64_t* bytes,
                          Effects* effects);
  // Recovery: what was in memory between two pages, up to `end`, from entries[*at] on.
  // Returns true if it has added loose entries.
  bool restore_between(std::size_t level, std::vector<Entry>& entries, std::size_t* at,
                       std::uint64_t end, Effects* effects);

  Effect& add_rewrite(const Entry& entry, Effects* effects) const;
  static void write(Page& page, Effects* effects);
  void load(Page& page, std::vector<Entry> entries);
  void settle_page(Page& page, Deduplication* deduplication, Effects* effects);
  void drop_page(Page& page, Effects* effects);
  // The page of the level's first offloaded ready message; null: there is none.
  Page* first_offloaded_page(std::size_t level) const;

  const config::QueueSettings& settings_;
  ReadyList& ready_;
  const DeliveryMark& mark_;
  const PageSizes page_sizes_;
  const std::uint32_t* journal_file_;
  Budget& budget_;
  PageReader* const reader_;
  PageTable table_;
  PageExpiry expiry_;
  PageSurvey survey_;
  PageNumber last_page_ = 0;
  std::vector<PageLocation> gone_pages_;
  std::vector<PageNumber> fetching_;  // The pages that fetch() has last asked the store for.
};

}  // namespace leveret::queue
