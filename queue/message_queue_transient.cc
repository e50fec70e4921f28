#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "queue/message_queue.h"

// The messages that the store does not keep, for a handover to another process.
namespace leveret::queue {
namespace {

// The messages of a resident page are also in memory, and are counted there.
std::uint64_t count_transient_in(const Page& page) {
  return page.resident ? 0 : page.count - page.alive.common(page.appended).size();
}

}  // namespace

TransientCounts MessageQueue::count_transient() {
  TransientCounts found;
  const auto add = [&found](const Entry& entry) {
    if (entry.appended) return;
    ++found.messages;
    found.bytes += memory_of(*entry.message);
  };
  dead_.for_each(add);
  ready_.for_each(add);
  for (const auto& [seq, unacked] : unacked_) add(unacked.entry);
  paged_.for_each_page([&found](const Page& page) {
    const std::uint64_t count = count_transient_in(page);
    if (count == 0) return;
    found.messages += count;
    found.bytes +=
        page.transient_bytes + count * (page.header_bytes / page.count + kMessageOverhead);
  });
  return found;
}

void MessageQueue::visit_transient(PageReader& reader,
                                   const std::function<bool(const Entry&)>& visit) {
  // A message in memory, or a page.
  struct Source {
    std::uint64_t seq = 0;
    const Entry* entry = nullptr;
    const Page* page = nullptr;
  };
  std::vector<Source> sources;
  const auto add = [&sources](const Entry& entry) {
    if (!entry.appended) sources.push_back({entry.seq.value, &entry, nullptr});
  };
  dead_.for_each(add);
  ready_.for_each(add);
  for (const auto& [seq, unacked] : unacked_) add(unacked.entry);
  paged_.for_each_page([&sources](const Page& page) {
    if (count_transient_in(page) > 0) sources.push_back({page.alive.first(), nullptr, &page});
  });
  std::ranges::sort(sources, {}, &Source::seq);

  const auto pass = [&](Entry entry) {
    if (const auto dead = dead_.by_seq().find(entry.seq.value); dead != dead_.by_seq().end()) {
      KeptDeadLetters::Letter letter{dead->second.entry, dead->second.reason};
      letter.note_death();
      return visit(letter.entry);
    }
    entry.redelivered |= unacked_.contains(entry.seq.value);
    if (const auto due = selection_ ? selection_->retry_of(entry.seq) : std::nullopt;
        due && !read_chosen_retry_time(entry))
      write_retry_time(entry, *due);
    return visit(entry);
  };
  const auto pass_page = [&](const Page& page) {
    std::vector<Entry> entries;
    if (page.run != nullptr) {
      entries = paged_.alive_in_run(page);
    } else if (auto loaded = reader.read_now(page.location)) {
      entries = still_ready(page.number, MessageSeq(0), std::move(*loaded));
    }
    // still_ready() also returns entries in memory that lie between those of the page.
    return std::ranges::all_of(entries, [&](const Entry& entry) {
      const std::uint64_t seq = entry.seq.value;
      return !page.alive.contains(seq) || page.appended.contains(seq) || pass(entry);
    });
  };
  for (const Source& source : sources) {
    if (!(source.page != nullptr ? pass_page(*source.page) : pass(*source.entry))) return;
  }
}

}  // namespace leveret::queue
