#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "queue/paging/paged_messages.h"

// How messages move between pages and the journal, and come back from both at a start.
namespace leveret::queue {

std::uint32_t PagedMessages::needed_journal_file(const Entry& entry) const {
  const Page* page = page_of(entry);
  return page != nullptr && page->stored ? 0 : entry.journal_file;
}

void PagedMessages::append_again(Entry& entry, Effects* effects) {
  const std::uint32_t left = needed_journal_file(entry);
  settle_in_page(entry, effects);
  entry.page = 0;
  entry.journal_file = journal_file();
  Effect& effect = add_rewrite(entry, effects);
  effect.journal_file = entry.journal_file;
  effect.left_file = left;
}

Effect& PagedMessages::add_rewrite(const Entry& entry, Effects* effects) const {
  Effect& effect = effects->emplace_back();
  effect.kind = Effect::Kind::kAppend;
  effect.rewritten = true;
  effect.redelivered = mark_.maybe_delivered(entry.seq.value);
  effect.seq = entry.seq;
  effect.delivery_count = entry.delivery_count;
  effect.published_at = entry.published_at;
  effect.message = entry.message;
  return effect;
}

void PagedMessages::store_return(Entry& entry, Effects* effects) {
  // The last of the disk is for acknowledgements, so the count then stays in memory.
  if (!budget_.may_store_return()) return;
  if (Page* page = page_of(entry)) {
    if (!budget_.may_store_return_in_page()) {
      if (budget_.claim_rewrite(*entry.message, /*frees_file=*/false)) append_again(entry, effects);
      return;
    }
    // A page can outlast the journal file that has the record. A message in the journal cannot,
    // because it takes its current count along when it leaves its file.
    page->note_return(entry).is_durable = true;
  }
  add_rewrite(entry, effects).return_only = true;
}

void PagedMessages::store_return(MessageSeq seq, const Offloaded& message, Effects* effects) {
  if (!budget_.may_store_return()) return;
  page_of(message).returns[seq.value] = {.delivery_count = message.delivery_count,
                                         .is_durable = true};
  add_rewrite({.seq = seq, .message = nullptr, .delivery_count = message.delivery_count}, effects)
      .return_only = true;
}

void PagedMessages::copy_to_pages(std::size_t level, const std::vector<Entry*>& entries,
                                  Effects* effects) {
  // Seqs of other pages must not lie between those of one.
  std::vector<std::uint64_t> borders;
  for (const auto& [number, page] : table_.pages) {
    if (page->level == level) borders.push_back(page->alive.first());
  }
  std::sort(borders.begin(), borders.end());
  for (std::size_t i = 0; i < entries.size();) {
    const std::uint64_t first = entries[i]->seq.value;
    const auto border = std::upper_bound(borders.begin(), borders.end(), first);
    auto run = std::make_shared<std::vector<Entry>>();
    std::uint64_t bytes = 0;
    const std::size_t begin = i;
    for (; i < entries.size() && bytes < page_sizes_.page_bytes; ++i) {
      const std::uint64_t seq = entries[i]->seq.value;
      if (seq - first >= kPageSeqsMax || (border != borders.end() && seq > *border)) break;
      entries[i]->journal_file = needed_journal_file(*entries[i]);
      settle_in_page(*entries[i], effects);
      entries[i]->page = 0;
      run->push_back(*entries[i]);
      bytes += entries[i]->message->footprint();
    }
    Page& page = add_page(level, run, true);
    for (std::size_t k = begin; k < i; ++k) entries[k]->page = page.number;
    write(page, effects);
  }
}

void PagedMessages::write_failed_again(Effects* effects) {
  for (const auto& [number, page] : table_.pages) {
    if (page->failed && !page->resident) write(*page, effects);
  }
}

// Pages in memory, as if they could not be written.
bool PagedMessages::restore_between(std::size_t level, std::vector<Entry>& entries, std::size_t* at,
                                    std::uint64_t end, Effects* effects) {
  bool has_loose = false;
  while (*at < entries.size() && entries[*at].seq.value < end) {
    const std::uint64_t too_far = std::min(end, entries[*at].seq.value + kPageSeqsMax);
    auto run = std::make_shared<std::vector<Entry>>();
    for (; *at < entries.size() && entries[*at].seq.value < too_far; ++*at) {
      Entry& entry = entries[*at];
      if (entry.page != 0 && !budget_.claim_rewrite(*entry.message, /*frees_file=*/false)) {
        expiry_.add_deadline(entry);
        ready_.put_back(std::move(entry));
        has_loose = true;
        continue;
      }
      if (entry.page != 0) append_again(entry, effects);
      run->push_back(std::move(entry));
    }
    if (run->empty()) continue;
    Page& between = add_page(level, std::move(run), false);
    between.failed = true;
    ready_.append_page(between);
  }
  return has_loose;
}

bool PagedMessages::restore(RestoredQueue restored,
                            const std::function<bool(const Entry&)>& is_ready, Effects* effects) {
  std::vector<std::vector<Page>> pages(ready_.levels());
  std::vector<PageNumber> numbers;
  for (Page& page : restored.pages) {
    page.number = ++last_page_;
    numbers.push_back(page.number);
    page.level = std::min(page.level, ready_.levels() - 1);
    if (page.resident) {
      if (page.count == 0) continue;
      // OffloadedMessages counts them again.
      page.offloaded = 0;
      table_.pages.emplace(last_page_, std::make_unique<Page>(std::move(page)));
    } else {
      pages[page.level].push_back(std::move(page));
    }
  }
  std::vector<std::vector<Entry>> entries(ready_.levels());
  for (Entry& entry : restored.entries) {
    if (entry.page != 0) entry.page = numbers[entry.page - 1];
    entry.redelivered = mark_.maybe_delivered_before_start(entry.seq.value);
    entry.appended = true;
    entry.expires_at = expiry(settings_, *entry.message, entry.published_at);
    // It comes from a page that lay between others, and needs another place.
    if (entry.journal_file == 0 && entry.page == 0) append_again(entry, effects);
    if (!is_ready(entry)) continue;
    entries[ready_.level_of(*entry.message)].push_back(std::move(entry));
  }
  bool has_loose = false;
  for (auto& [seq, message] : restored.offloaded) {
    message.page = numbers[message.page - 1];
    start_offloading().add(seq.value, message);
    expiry_.note_deadline(page_of(message));
    has_loose |= message.state == Offloaded::State::kReady;
  }
  for (std::size_t level = 0; level < ready_.levels(); ++level) {
    std::size_t at = 0;
    const auto push_until = [&](std::uint64_t seq) {
      for (; at < entries[level].size() && entries[level][at].seq.value < seq; ++at) {
        expiry_.add_deadline(entries[level][at]);
        ready_.push(std::move(entries[level][at]));
      }
    };
    for (Page& page : pages[level]) {
      if (ready_.first_page(level) == 0) {
        push_until(page.alive.first());
      } else {
        has_loose |= restore_between(level, entries[level], &at, page.alive.first(), effects);
      }
      for (; at < entries[level].size() && entries[level][at].seq.value < page.alive.last(); ++at) {
        expiry_.add_deadline(entries[level][at]);
        ready_.put_back(std::move(entries[level][at]));
        has_loose = true;
      }
      table_.count += page.count;
      table_.body_bytes += page.body_bytes;
      ready_.append_page(page);
      const PageNumber number = page.number;
      const auto added =
          table_.pages.emplace(number, std::make_unique<Page>(std::move(page))).first;
      expiry_.note_deadline(*added->second);
    }
    push_until(kEverything);
  }
  survey_.start(settings_.deduplicates, effects);
  return has_loose;
}

}  // namespace leveret::queue
