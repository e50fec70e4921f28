#include "queue/paging/paged_messages.h"

#include <algorithm>
#include <map>

namespace leveret::queue {
namespace {

// One so many times as large as pages should be is read only when everything before it has gone.
constexpr std::uint64_t kLargePage = 4;

}  // namespace

Page& PagedMessages::add_page(std::size_t level, std::shared_ptr<const std::vector<Entry>> run,
                              bool resident) {
  auto page = std::make_unique<Page>();
  page->number = ++last_page_;
  page->level = level;
  page->top_level = level + 1 == ready_.levels();
  page->implicit_priorities = ready_.has_implicit_priorities();
  page->resident = resident;
  page->alive = SeqSet(run->front().seq.value, run->back().seq.value);
  page->appended = page->alive;
  for (const Entry& entry : *run) {
    page->alive.insert(entry.seq.value);
    if (entry.appended) page->appended.insert(entry.seq.value);
    page->published_min = std::min(page->published_min, entry.published_at);
    if (entry.message->expiration_ms() >= 0) {
      page->own_expiry_min =
          std::min(page->own_expiry_min, entry.published_at + entry.message->expiration_ms());
    }
  }
  page->alive.shrink();
  page->appended.shrink();
  page->measure(*run);
  page->run = std::move(run);
  if (!resident) {
    table_.count += page->count;
    table_.body_bytes += page->body_bytes;
    expiry_.note_deadline(*page);
  }
  Page& added = *page;
  table_.pages.emplace(added.number, std::move(page));
  return added;
}

void PagedMessages::write(Page& page, Effects* effects) {
  page.failed = false;
  Effect& effect = effects->emplace_back();
  effect.kind = Effect::Kind::kPageOut;
  effect.page = page.number;
}

std::uint64_t PagedMessages::page_out(std::uint64_t bytes, const PageSizes& sizes,
                                      const LastUnacked& last_unacked, Effects* effects) {
  std::uint64_t left = bytes;
  const PageSizes of_level{sizes.page_bytes, keep_bytes_per_level(sizes.keep_bytes)};
  constexpr std::uint64_t kStarvingPageBytes = 8192;
  PageSizes of_front = of_level;
  if (sizes.pressure == Pressure::kStarving) of_front.page_bytes = kStarvingPageBytes;
  for (std::size_t level = 0; level < ready_.levels() && left > 0; ++level) {
    if (sizes.may_write) left -= page_out_newest(level, left, of_level, effects);
    if (!sizes.may_write || sizes.pressure != Pressure::kNormal)
      unload_in_order(level, sizes.keep_bytes > 0, last_unacked, &left);
    if (left > 0 && sizes.may_write && may_have_excess_before_pages(level, of_front))
      page_out_returned(level, of_front, last_unacked, &left, effects);
  }
  return bytes - left;
}

void PagedMessages::unload_in_order(std::size_t level, bool keeps_first,
                                    const LastUnacked& last_unacked, std::uint64_t* bytes) {
  std::optional<MessageSeq> last_kept;
  while (*bytes > 0 && !table_.pages.empty()) {
    const Entry* last = ready_.last_to_unload(level);
    Page* page = last == nullptr ? nullptr : page_of(*last);
    if (page == nullptr || !page->stored || page->amended) return;
    // An unacked message that comes back must not find later ones before it.
    if (!last_kept)
      last_kept =
          std::max(last_unacked(level),
                   keeps_first ? ready_.first_from(level, MessageSeq(0))->seq : MessageSeq(0));
    SeqSet alive = page->alive.trimmed();
    // A page with returned messages can have others on both sides of a listed page.
    const Page* listed = page_reaching(level, 0);
    if (listed != nullptr && listed->alive.first() <= alive.last()) return;
    if (alive.first() <= last_kept->value || !ready_.unload(*page, alive.first(), alive.last()))
      return;
    *bytes -= std::min(*bytes, page->body_bytes + page->header_bytes);
    note_unloaded(*page, std::move(alive));
  }
}

void PagedMessages::note_unloaded(Page& page, SeqSet alive) {
  page.appended = alive.common(page.appended);
  page.alive = std::move(alive);
  page.resident = page.fetched = false;
  table_.count += page.count;
  table_.body_bytes += page.body_bytes;
  expiry_.note_deadline(page);
}

std::uint64_t PagedMessages::keep_bytes_per_level(std::uint64_t bytes) const {
  // Delayed messages do not leave from the front. Their pages are read when a delay ends.
  if (settings_.delays || bytes == 0) return 0;
  constexpr std::uint64_t kLevelsKeptInFull = 8;
  std::uint64_t occupied = 0;
  for (std::size_t level = 0; level < ready_.levels(); ++level)
    occupied += ready_.size(level) > 0 ? 1 : 0;
  return occupied <= kLevelsKeptInFull ? bytes : bytes * kLevelsKeptInFull / occupied + 1;
}

// Pages that were read ahead stay in memory, so adding up their messages would be in vain. The
// margin is wide, because one message stands for the headers of all.
bool PagedMessages::may_have_excess_before_pages(std::size_t level, const PageSizes& sizes) const {
  constexpr std::uint64_t kPagesMin = 8;
  if (sizes.keep_bytes == 0 || !ready_.loose(level).empty()) return true;
  const Entry* first = ready_.first_from(level, MessageSeq(0));
  if (first == nullptr) return false;
  const std::uint64_t headers =
      ready_.before_first_page(level) * (header_bytes_of(*first->message) + kMessageOverhead);
  return ready_.body_bytes() - table_.body_bytes + headers >= kPagesMin * sizes.page_bytes;
}

std::uint64_t PagedMessages::page_out_newest(std::size_t level, std::uint64_t bytes,
                                             const PageSizes& sizes, Effects* effects) {
  std::uint64_t left = bytes;
  while (left > 0) {
    std::vector<Entry> taken = ready_.take_run(level, sizes.page_bytes, sizes.keep_bytes);
    if (taken.empty()) break;
    for (auto begin = taken.begin(); begin != taken.end();) {
      const auto end = std::find_if(begin, taken.end(), [&](const Entry& entry) {
        return entry.seq.value - begin->seq.value >= kPageSeqsMax;
      });
      ready_.insert_page(level, move_to_page(level, {begin, end}, &left, effects));
      begin = end;
    }
  }
  return bytes - left;
}

void PagedMessages::page_out_returned(std::size_t level, const PageSizes& sizes,
                                      const LastUnacked& last_unacked, std::uint64_t* bytes,
                                      Effects* effects) {
  const auto keep = ready_.keep_before_pages(level, sizes.keep_bytes, sizes.page_bytes);
  if (!keep) return;
  // An unacked message that comes back must not find later ones before it, nor a page around it.
  page_out_behind(level, std::max(*keep, last_unacked(level)), sizes.page_bytes, bytes, effects);
}

void PagedMessages::page_out_behind(std::size_t level, MessageSeq last_kept,
                                    std::uint64_t page_bytes, std::uint64_t* bytes,
                                    Effects* effects) {
  while (*bytes > 0) {
    std::vector<Entry> taken = ready_.take_returned(level, page_bytes, last_kept);
    if (taken.empty()) return;
    ready_.insert_first_page(level, move_to_page(level, std::move(taken), bytes, effects));
  }
}

PageNumber PagedMessages::move_to_page(std::size_t level, std::vector<Entry> taken,
                                       std::uint64_t* bytes, Effects* effects) {
  auto run = std::make_shared<std::vector<Entry>>(std::move(taken));
  for (Entry& entry : *run) {
    *bytes -= std::min<std::uint64_t>(*bytes, entry.message->footprint());
    entry.journal_file = needed_journal_file(entry);
    if (entry.page != 0) settle_in_page(entry, effects);
    entry.page = 0;
  }
  Page& page = add_page(level, std::move(run), false);
  write(page, effects);
  return page.number;
}

void PagedMessages::page_stored(PageNumber number, const PageLocation& where, Released* released,
                                Effects* effects) {
  const auto at = table_.pages.find(number);
  if (at == table_.pages.end()) return;
  Page& page = *at->second;
  page.stored = true;
  page.location = where;
  std::map<std::uint32_t, std::uint32_t> by_file;
  for (const Entry& entry : *page.run) {
    if (entry.journal_file != 0 && entry.appended && page.alive.contains(entry.seq.value)) {
      ++by_file[entry.journal_file];
    }
  }
  released->assign(by_file.begin(), by_file.end());
  page.run.reset();
  if (page.count == 0) drop_page(page, effects);
}

void PagedMessages::page_moved(PageNumber number, PageLocation where, std::uint64_t header_bytes) {
  Page& page = *table_.pages.at(number);
  page.location = std::move(where);
  page.header_bytes = header_bytes;
}

bool PagedMessages::page_failed(PageNumber number, Effects* effects) {
  const auto at = table_.pages.find(number);
  if (at == table_.pages.end()) return false;
  Page& page = *at->second;
  if (page.resident || page.count == 0) {
    table_.pages.erase(at);
    return true;
  }
  page.failed = true;
  auto run = std::make_shared<std::vector<Entry>>(*page.run);
  for (Entry& entry : *run) {
    if (page.alive.contains(entry.seq.value)) leave_failed(entry, effects);
  }
  page.run = std::move(run);
  return false;
}

void PagedMessages::leave_failed(Entry& entry, Effects* effects) {
  entry.page = 0;
  // What came from another page has left that, and is nowhere now.
  if (entry.appended && entry.journal_file == 0) append_again(entry, effects);
}

void PagedMessages::read_ahead(Effects* effects, bool is_awaited) {
  if (table_.count == 0) return;
  for (std::size_t level = ready_.levels(); level-- > 0;) {
    if (Page* returned = first_offloaded_page(level)) [[unlikely]] {
      if (ready_.front() == nullptr && (is_awaited || may_read_ahead(*returned)))
        request_read(*returned, effects);
      return;
    }
    const PageNumber number = ready_.first_page(level);
    const std::uint64_t before = ready_.before_first_page(level);
    if (number == 0) {
      if (before > 0) return;
      continue;
    }
    Page& page = *table_.find(number);
    const std::uint64_t bytes =
        page.unmeasured ? page.location.total_bytes() : page.body_bytes + page.header_bytes;
    const bool large = bytes > kLargePage * page_sizes_.page_bytes;
    if (before >= (large ? 1 : 2 * page.count) || (page.loading && !page.survey_only)) return;
    if ((is_awaited && before == 0) || may_read_ahead(page)) read_first_page(level, effects);
    return;
  }
}

bool PagedMessages::read_first_page(std::size_t level, Effects* effects) {
  const PageNumber number = ready_.first_page(level);
  Page* returned = first_offloaded_page(level);
  Page& page = returned != nullptr ? *returned : *table_.find(number);
  if (page.run == nullptr) {
    request_read(page, effects);
    return false;
  }
  load(page, alive_in_run(page));
  if (page.failed) table_.pages.erase(number);
  return true;
}

std::vector<Entry> PagedMessages::alive_in_run(const Page& page) const {
  std::vector<Entry> entries;
  for (const Entry& entry : *page.run) {
    if (!page.alive.contains(entry.seq.value)) continue;
    entries.push_back(entry);
    entries.back().expires_at = expiry(settings_, *entry.message, entry.published_at);
    // One that could not be written is none; its messages stay with the journal.
    entries.back().page = page.failed ? 0 : page.number;
  }
  return entries;
}

Entry PagedMessages::entry_of(const Page& page, LoadedMessage message) const {
  Entry entry;
  entry.seq = message.seq;
  entry.message = std::move(message.message);
  entry.published_at = message.published_at;
  entry.expires_at = expiry(settings_, *entry.message, entry.published_at);
  entry.delivery_count = message.delivery_count;
  entry.page = page.number;
  entry.redelivered = message.redelivered || mark_.maybe_delivered_before_start(entry.seq.value);
  entry.appended = page.appended.contains(entry.seq.value);
  page.apply_return(entry);
  return entry;
}

void PagedMessages::load(Page& page, std::vector<Entry> entries) {
  // Pruning while the deadlines are added would lose those of entries that are not listed yet.
  expiry_.prune_deadlines();
  table_.count -= page.count;
  table_.body_bytes -= page.body_bytes;
  const std::uint64_t count = page.count;
  const std::uint64_t body_bytes = page.body_bytes;
  page.measure(entries);
  page.resident = true;
  page.unread_due.reset();
  for (const Entry& entry : entries) expiry_.note_loaded(entry);
  if (page.fetched) {
    ready_.forget_in_page(page.level, count, body_bytes);
    ready_.remove_page(page.level, page.number);
    return ready_.add_loose(page.level, std::move(entries));
  }
  ready_.load_first_page(page.level, std::move(entries), count, body_bytes);
}

PagedMessages::Loaded PagedMessages::page_loaded(PageNumber number,
                                                 std::vector<LoadedMessage> messages,
                                                 MonotonicMs now, Deduplication* deduplication,
                                                 Effects* effects) {
  survey_.note_done(number, effects);
  const bool was_due = expiry_.note_read(number);
  const auto at = table_.pages.find(number);
  if (at == table_.pages.end() || at->second->resident) {
    if (at != table_.pages.end()) at->second->loading = false;
    return was_due ? Loaded::kForExpiry : Loaded::kInVain;
  }
  Page& page = *at->second;
  page.loading = page.values_unknown = false;
  const bool survey_only = std::exchange(page.survey_only, false);
  std::vector<Entry> entries;
  entries.reserve(page.count);
  SeqSet read(page.alive.first(), page.alive.last());
  for (LoadedMessage& message : messages) {
    if (!page.alive.contains(message.seq.value)) continue;
    read.insert(message.seq.value);
    entries.push_back(entry_of(page, std::move(message)));
  }
  if (deduplication != nullptr) {
    page.alive.for_each([&](std::uint64_t seq) {
      if (!read.contains(seq)) deduplication->remove(MessageSeq(seq));
    });
    for (const Entry& entry : entries) deduplication->add(*entry.message, entry.seq);
  }
  page.alive = page.alive.common(read);
  if (!survey_only && (page.fetched || ready_.first_page(page.level) == number)) {
    load(page, std::move(entries));
    if (page.count == 0) drop_page(page, effects);
    return Loaded::kIntoMemory;
  }
  // The page stays on the disk. It may have lost messages, or may have been unmeasured.
  table_.count -= page.count;
  table_.body_bytes -= page.body_bytes;
  ready_.forget_in_page(page.level, page.count, page.body_bytes);
  page.measure(entries);
  table_.count += page.count;
  table_.body_bytes += page.body_bytes;
  ready_.count_page(page);
  if (page.count == 0) {
    drop_page(page, effects);
  } else if (!survey_only) {
    expiry_.keep_soon(page, std::move(entries), now);
  }
  return survey_only ? Loaded::kForSurvey : Loaded::kForExpiry;
}

void PagedMessages::settle_in_page(const Entry& entry, Effects* effects) {
  Page* page = page_of(entry);
  if (page == nullptr || !page->alive.erase(entry.seq.value)) return;
  --page->count;
  if (!page->unmeasured) page->body_bytes -= entry.message->body_size();
  page->header_bytes -= std::min(page->header_bytes, header_bytes_of(*entry.message));
  if (!entry.appended) page->transient_bytes -= entry.message->body_size();
  if (page->count == 0) drop_page(*page, effects);
}

// It holds nothing that is needed.
void PagedMessages::drop_page(Page& page, Effects* effects) {
  survey_.note_done(page.number, effects);
  if (!page.resident) ready_.remove_page(page.level, page.number);
  page.resident = true;
  if (page.stored) {
    gone_pages_.push_back(page.location);
    Effect& effect = effects->emplace_back();
    effect.kind = Effect::Kind::kPageGone;
  } else if (!page.failed) {
    return;  // until it is written
  }
  table_.pages.erase(page.number);
}

// All of a page that is not in memory is settled.
void PagedMessages::settle_page(Page& page, Deduplication* deduplication, Effects* effects) {
  const auto settle = [effects](std::uint64_t first, std::uint64_t count, std::uint32_t file) {
    Effect& effect = effects->emplace_back();
    effect.kind = Effect::Kind::kSettle;
    effect.seq = MessageSeq(first);
    effect.count = static_cast<std::uint32_t>(count);
    effect.journal_file = file;
  };
  if (page.run != nullptr) {
    for (const Entry& entry : *page.run) {
      if (entry.appended && page.alive.contains(entry.seq.value)) {
        settle(entry.seq.value, 1, entry.journal_file);
      }
    }
  } else {
    page.alive.common(page.appended).for_each_run([&](std::uint64_t first, std::uint64_t length) {
      settle(first, length, 0);
    });
  }
  ready_.forget_in_page(page.level, page.count, page.body_bytes);
  table_.count -= page.count;
  table_.body_bytes -= page.body_bytes;
  page.count = 0;
  page.body_bytes = 0;
  if (deduplication != nullptr) {
    page.alive.for_each([&](std::uint64_t seq) { deduplication->remove(MessageSeq(seq)); });
  }
  page.alive = SeqSet();
  drop_page(page, effects);
}

void PagedMessages::purge(Deduplication* deduplication, Effects* effects) {
  std::vector<PageNumber> in_pages;
  for (const auto& [number, page] : table_.pages) {
    if (!page->resident) in_pages.push_back(number);
  }
  purge_offloaded(0, kEverything, deduplication, effects);
  for (PageNumber number : in_pages) {
    settle_page(*table_.find(number), deduplication, effects);
  }
  expiry_.forget_soon();
}

void PagedMessages::purge_page_up_to(PageNumber number, MessageSeq last,
                                     Deduplication* deduplication, Effects* effects) {
  Page& page = *table_.find(number);
  if (page.resident) return purge_offloaded(number, last.value, deduplication, effects);
  const SeqSet alive = page.alive.trimmed();
  if (alive.last() <= last.value) return settle_page(page, deduplication, effects);
  alive.for_each([&](std::uint64_t seq) {
    if (seq > last.value) return;
    ready_.forget_in_page(page.level, 1, page.body_bytes);
    --table_.count;
    table_.body_bytes -= page.body_bytes;
    --page.count;
    page.forget_bytes();
    page.alive.erase(seq);
    if (deduplication != nullptr) deduplication->remove(MessageSeq(seq));
    if (!page.appended.contains(seq)) return;
    Effect& effect = effects->emplace_back();
    effect.kind = Effect::Kind::kSettle;
    effect.seq = MessageSeq(seq);
  });
}

const Page* PagedMessages::page_behind(std::size_t level, MessageSeq after) const {
  for (const PageNumber number : ready_.pages(level)) {
    const Page* page = find_page(number);
    if (page->alive.last() <= after.value) continue;
    if (page->alive.contains(after.value + 1) || page->alive.trimmed().last() > after.value)
      return page;
  }
  return nullptr;
}

std::optional<Entry> PagedMessages::take(const Entry& shown) {
  if (const Offloaded* returned = find_offloaded(shown.seq.value)) {
    if (returned->state != Offloaded::State::kReady) return std::nullopt;
    Entry entry = shown;
    entry.journal_file = 0;
    entry.appended = page_of(*returned).appended.contains(shown.seq.value);
    entry.page = table_.offloaded->take(shown.seq.value).page;
    return entry;
  }
  const auto holds = [&shown](const Page* page) {
    return page != nullptr && !page->resident && page->alive.contains(shown.seq.value);
  };
  const Page* page = page_of(shown);
  if (!holds(page))
    page = page_behind(ready_.level_of(*shown.message), MessageSeq(shown.seq.value - 1));
  if (!holds(page)) return std::nullopt;
  Entry entry = shown;
  entry.journal_file = 0;
  // A page that is not stored knows which journal file the message still needs.
  if (page->run) {
    entry = *std::partition_point(page->run->begin(), page->run->end(),
                                  [&shown](const Entry& other) { return other.seq < shown.seq; });
  }
  entry.page = page->number;
  entry.appended = page->appended.contains(shown.seq.value);
  expiry_.take_soon(shown.seq.value);
  const std::uint64_t counted_bytes = page->unmeasured ? 0 : entry.message->body_size();
  ready_.forget_in_page(page->level, 1, counted_bytes);
  --table_.count;
  table_.body_bytes -= counted_bytes;
  return entry;
}

std::optional<Entry> PagedMessages::take_expired(MessageSeq seq, Effects* effects) {
  auto entry = expiry_.take_soon(seq.value);
  if (!entry) return std::nullopt;
  // It may have gone otherwise: with its page, or since that is in memory again.
  Page* page = page_of(*entry);
  if (page == nullptr || page->resident || !page->alive.contains(seq.value)) return std::nullopt;
  const std::uint64_t counted_bytes = page->unmeasured ? 0 : entry->message->body_size();
  ready_.forget_in_page(page->level, 1, counted_bytes);
  --table_.count;
  table_.body_bytes -= counted_bytes;
  if (settings_.keeps_dead_letters()) {
    // The page is not in memory, and nothing in it may be.
    if (entry->appended) {
      append_again(*entry, effects);
    } else {
      settle_in_page(*entry, effects);
      entry->page = 0;
    }
  }
  return entry;
}

}  // namespace leveret::queue
