#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/effects.h"
#include "queue/paging/offloaded_messages.h"
#include "queue/paging/page.h"

namespace leveret::queue {

// The pages of one queue.
struct PageTable {
  Page* find(PageNumber number) const {
    const auto at = pages.find(number);
    return at == pages.end() ? nullptr : at->second.get();
  }

  boost::unordered_flat_map<PageNumber, std::unique_ptr<Page>> pages;
  // These two count the ready messages that are only in pages.
  std::uint64_t count = 0;
  std::uint64_t body_bytes = 0;
  std::unique_ptr<OffloadedMessages> offloaded;  // null until the queue first needs it
};

// A message of a page that was read back.
struct LoadedMessage {
  MessageSeq seq;
  MessageRef message;
  MonotonicMs published_at = 0;
  std::uint32_t delivery_count = 0;
  bool redelivered = false;  // it was when the page was written
};

// Null: the page did not have the message. `messages` are sorted by seq, as a page has them.
inline const LoadedMessage* find_loaded(const std::vector<LoadedMessage>& messages,
                                        MessageSeq seq) {
  const auto at = std::ranges::lower_bound(messages, seq, {}, &LoadedMessage::seq);
  return at == messages.end() || at->seq != seq ? nullptr : &*at;
}

// Reads a stored page while its queue waits.
class PageReader {
 public:
  virtual ~PageReader() = default;
  // Returns the readable messages, or nothing if the file cannot be read at the moment.
  virtual std::optional<std::vector<LoadedMessage>> read_now(const PageLocation& where) = 0;
};

inline void request_read(Page& page, Effects* effects) {
  page.survey_only = false;
  if (std::exchange(page.loading, true)) return;
  Effect& effect = effects->emplace_back();
  effect.kind = Effect::Kind::kPageIn;
  effect.page = page.number;
}

}  // namespace leveret::queue
