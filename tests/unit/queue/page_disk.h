#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "queue/message_queue.h"

namespace leveret::queue::test {

// What the store does with a queue's pages, in memory and when the test says so.
class PageDisk {
 public:
  explicit PageDisk(MessageQueue& queue) : queue_(queue) {}

  // Takes up what the queue asks for; other effects are none of its business.
  void note(const Effect& effect) {
    if (effect.kind == Effect::Kind::kPageOut) {
      writes_.emplace_back(effect.page, queue_.pages().find_page(effect.page)->run);
    } else if (effect.kind == Effect::Kind::kPageIn) {
      reads_.push_back(effect.page);
    } else if (effect.kind == Effect::Kind::kPageGone) {
      for (const PageLocation& where : queue_.pages().take_gone_pages())
        written_.erase(where.segment);
    }
  }

  // What is to be written is, or fails.
  void finish_writes(bool fail, Effects* effects) {
    const auto writes = std::exchange(writes_, {});
    for (const auto& [number, run] : writes) {
      if (fail) {
        queue_.storage().page_failed(number, effects);
        continue;
      }
      written_[number] = run;
      PagedMessages::Released released;
      queue_.pages().page_stored(number, {.segment = number, .offset = 0, .bytes = 1}, &released,
                                 effects);
    }
  }

  // Hands over the first page that was asked for. False: none was.
  bool finish_read(MonotonicMs now, Effects* effects) {
    if (reads_.empty()) return false;
    const PageNumber number = reads_.front();
    reads_.erase(reads_.begin());
    queue_.page_loaded(number, read(number), now, effects);
    return true;
  }

  // As if the page were corrupt.
  void lose(PageNumber number) { written_.erase(number); }

  std::vector<LoadedMessage> read(PageNumber number) const {
    std::vector<LoadedMessage> messages;
    const auto at = written_.find(number);
    if (at != written_.end()) {
      for (const Entry& entry : *at->second) {
        messages.push_back({entry.seq, entry.message, entry.published_at, entry.delivery_count,
                            entry.redelivered});
      }
    }
    return messages;
  }

 private:
  using Run = std::shared_ptr<const std::vector<Entry>>;

  MessageQueue& queue_;
  std::vector<std::pair<PageNumber, Run>> writes_;
  std::vector<PageNumber> reads_;
  std::map<PageNumber, Run> written_;
};

}  // namespace leveret::queue::test
