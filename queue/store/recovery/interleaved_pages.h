#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "queue/paging/paged_messages.h"
#include "queue/store/pages/segments.h"

namespace leveret::queue::store {

void sort_by_seq(std::vector<Entry>* entries);

// Pages of a restored queue that have messages of others between their own, whether these are in
// memory or in other pages. Of two pages that overlap, the smaller is read into memory.
// Pages around messages in memory are read too, up to a limit, and so are pages of dead letters.
class InterleavedPages {
 public:
  // `note` is called with what cannot be read. `*memory` is reduced by the bytes that stay in
  // memory. The messages of pages that do not fit it are offloaded.
  InterleavedPages(Segments& segments, StoreId queue, std::uint64_t* memory,
                   std::function<void(const Damage&)> note)
      : segments_(segments), queue_(queue), memory_(memory), note_(std::move(note)) {}

  // REQUIRES: entries and pages are sorted by seq. Pages that turn out to hold nothing are added to
  // *gone.
  void read(RestoredQueue* restored, std::vector<PageLocation>* gone);
  // If it is set, read() has left out messages that may be intact.
  const DiskFailure& read_error() const { return read_error_; }

 private:
  // The pages that must be read so that the others do not overlap.
  static std::vector<bool> overlapping(const std::vector<Page>& pages);
  static bool holds_others(const Page& page, const std::vector<Entry>& entries);
  void read_page(PageNumber number, RestoredQueue* restored, std::vector<PageLocation>* gone);

  Segments& segments_;
  const StoreId queue_;
  std::uint64_t* const memory_;
  const std::function<void(const Damage&)> note_;
  DiskFailure read_error_;
};

}  // namespace leveret::queue::store
