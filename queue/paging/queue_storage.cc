#include "queue/paging/queue_storage.h"

#include <algorithm>
#include <optional>
#include <vector>

namespace leveret::queue {

namespace {

// The messages of a resident page are also in memory, and are counted there.
std::uint64_t count_transient_in(const Page& page) {
  return page.resident ? 0 : page.count - page.alive.common(page.appended).size();
}

}  // namespace

MessageSeq QueueStorage::last_unlisted(std::size_t level) const {
  OffloadedMessages* offloaded = parts_.paged.offloaded();
  std::uint64_t last = offloaded == nullptr ? 0 : offloaded->find_last(level);
  for (const auto& [seq, unacked] : parts_.unacked) {
    if (seq > last && parts_.ready.level_of(*unacked.entry.message) == level) last = seq;
  }
  return MessageSeq(last);
}

std::uint64_t QueueStorage::page_out(std::uint64_t bytes, const PageSizes& sizes,
                                     Effects* effects) {
  const auto last_unacked = [this](std::size_t level) { return last_unlisted(level); };
  const std::uint64_t taken =
      parts_.selection
          ? parts_.selection->page_out(bytes, sizes, parts_.unacked_in_groups(), effects)
          : parts_.paged.page_out(bytes, sizes, last_unacked, effects);
  parts_.paged.due().prune_deadlines();
  unpageable_bytes_ = taken < bytes && sizes.may_write ? bytes_in_memory() : 0;
  return taken;
}

std::uint64_t QueueStorage::offload(std::uint64_t bytes, const PageSizes& sizes, Effects* effects) {
  Offloading offloading(parts_, held_);
  std::uint64_t taken = offloading.drop_bodies(sizes);
  if (taken < bytes && sizes.may_write)
    taken += offloading.write_pages(bytes - taken, sizes, effects);
  return std::min(taken, bytes);
}

bool QueueStorage::list_returned(std::uint64_t bytes, Effects* effects) {
  PagedMessages& paged = parts_.paged;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    if (parts_.ready.first_offloaded(level) == kEverything) continue;
    // A Selection pages out any ready message by itself. Otherwise the list grows from its end.
    std::uint64_t seq =
        parts_.selection ? parts_.ready.first_offloaded(level) : last_unlisted(level).value;
    const auto is_returned = [&] {
      const Offloaded* message = paged.find_offloaded(seq);
      return message != nullptr && message->state == Offloaded::State::kReady;
    };
    if (!is_returned()) continue;
    if (!parts_.selection) {
      paged.page_out_behind(level, MessageSeq(seq), paged.sizes().page_bytes, &bytes, effects);
      paged.due().prune_deadlines();
    }
    // The next step writes these pages together.
    constexpr std::uint64_t kPagesAtOnce = 8;
    std::uint64_t left = std::min(bytes, kPagesAtOnce * paged.sizes().page_bytes);
    while (left > 0 && is_returned()) {
      Page& page = paged.page_of(*paged.find_offloaded(seq));
      request_read(page, effects);
      left -= std::min(left, page.memory_to_read());
      seq = parts_.selection ? paged.offloaded()->first_ready(level, page.alive.last() + 1)
                             : paged.offloaded()->last_before(level, page.alive.first());
    }
    return true;
  }
  return false;
}

bool QueueStorage::has_stuck_returns() const {
  if (parts_.selection) return false;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    const bool has_others =
        parts_.all_unacked().count > 0 || parts_.ready.first_offloaded(level) != kEverything;
    if (has_others && !parts_.ready.loose(level).empty()) return true;
  }
  return false;
}

std::uint64_t QueueStorage::bytes_in_memory() const {
  return parts_.ready.body_bytes() - parts_.paged.body_bytes() +
         (parts_.ready.size() - parts_.paged.count()) * (kMessageOverhead + header_bytes_);
}

void QueueStorage::page_failed(PageNumber number, Effects* effects) {
  if (!parts_.paged.page_failed(number, effects)) return;
  parts_.for_each_in_memory([&](Entry& entry) {
    if (entry.page == number) parts_.paged.leave_failed(entry, effects);
  });
}

std::uint64_t QueueStorage::bytes_in_journal(std::uint32_t up_to) {
  std::uint64_t bytes = 0;
  const auto add = [&](const Entry& entry) {
    const std::uint32_t file = parts_.paged.needed_journal_file(entry);
    if (file != 0 && file <= up_to) bytes += entry.message->image_size();
  };
  parts_.for_each_in_memory(add);
  parts_.paged.for_each_page([&add](const Page& page) {
    if (page.resident || !page.failed) return;
    for (const Entry& entry : *page.run) {
      if (page.alive.contains(entry.seq.value)) add(entry);
    }
  });
  return bytes;
}

void QueueStorage::leave_journal(std::uint32_t up_to, bool rewrite, Effects* effects) {
  const auto needs = [&](const Entry& entry) {
    // In one that is being written: it will have left soon.
    if (parts_.paged.page_of(entry) != nullptr) return false;
    return entry.appended && entry.journal_file != 0 && entry.journal_file <= up_to;
  };
  parts_.paged.write_failed_again(effects);
  const auto append = [&](Entry& entry) {
    if (needs(entry) && parts_.budget.claim_rewrite(*entry.message, /*frees_file=*/true))
      parts_.paged.append_again(entry, effects);
  };
  if (rewrite) return parts_.for_each_in_memory(append);
  parts_.dead.for_each(append);
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    std::vector<Entry*> entries;
    for (auto& [seq, unacked] : parts_.unacked) {
      if (parts_.ready.level_of(*unacked.entry.message) == level && needs(unacked.entry)) {
        entries.push_back(&unacked.entry);
      }
    }
    parts_.ready.for_each_in_order(level, [&](Entry& entry) {
      if (needs(entry)) entries.push_back(&entry);
    });
    std::sort(entries.begin(), entries.end(),
              [](const Entry* a, const Entry* b) { return a->seq < b->seq; });
    parts_.paged.copy_to_pages(level, entries, effects);
  }
}

std::uint64_t QueueStorage::bytes_bound_to_journal() {
  std::uint64_t bytes = 0;
  parts_.dead.for_each([&bytes](const Entry& entry) {
    if (entry.appended && entry.page == 0) bytes += memory_of(*entry.message);
  });
  return bytes;
}

TransientCounts QueueStorage::count_transient() {
  TransientCounts found;
  const auto add = [&found](const Entry& entry) {
    if (entry.appended) return;
    ++found.messages;
    found.bytes += memory_of(*entry.message);
  };
  parts_.for_each_in_memory(add);
  if (OffloadedMessages* offloaded = parts_.paged.offloaded()) {
    offloaded->for_each([&](std::uint64_t seq, const Offloaded& message) {
      const Page& page = parts_.paged.page_of(message);
      if (page.appended.contains(seq)) return;
      ++found.messages;
      found.bytes += message.body_size + page.header_bytes / page.count + kMessageOverhead;
    });
  }
  parts_.paged.for_each_page([&found](const Page& page) {
    const std::uint64_t count = count_transient_in(page);
    if (count == 0) return;
    found.messages += count;
    found.bytes +=
        page.transient_bytes + count * (page.header_bytes / page.count + kMessageOverhead);
  });
  return found;
}

void QueueStorage::visit_transient(PageReader& reader,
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
  parts_.for_each_in_memory(add);
  parts_.paged.for_each_page([&sources](const Page& page) {
    if (count_transient_in(page) > 0) sources.push_back({page.alive.first(), nullptr, &page});
  });
  std::ranges::sort(sources, {}, &Source::seq);

  const auto pass = [&](Entry entry) {
    if (const auto dead = parts_.dead.by_seq().find(entry.seq.value);
        dead != parts_.dead.by_seq().end()) {
      KeptDeadLetters::Letter letter{dead->second.entry, dead->second.reason};
      letter.note_death();
      return visit(letter.entry);
    }
    entry.redelivered |= parts_.unacked.contains(entry.seq.value);
    if (const auto due = parts_.selection ? parts_.selection->retry_of(entry.seq) : std::nullopt;
        due && !read_chosen_retry_time(entry))
      write_retry_time(entry, *due);
    return visit(entry);
  };
  const auto pass_page = [&](const Page& page) {
    std::vector<Entry> entries;
    if (page.run != nullptr) {
      entries = parts_.paged.alive_in_run(page);
    } else if (auto loaded = reader.read_now(page.location)) {
      for (LoadedMessage& message : *loaded)
        entries.push_back(parts_.paged.entry_of(page, std::move(message)));
    }
    return std::ranges::all_of(entries, [&](const Entry& entry) {
      const std::uint64_t seq = entry.seq.value;
      return !page.alive.contains(seq) || page.appended.contains(seq) || pass(entry);
    });
  };
  bool wants_more = true;
  const auto is_transient = [this](std::uint64_t seq, const Offloaded& message) {
    return !parts_.paged.page_of(message).appended.contains(seq);
  };
  parts_.read_offloaded(&reader, is_transient, [&](const Offloaded& message, Entry entry) {
    if (message.state == Offloaded::State::kDead) {
      KeptDeadLetters::Letter letter{entry, static_cast<DeadLetterReason>(message.detail)};
      letter.note_death();
      return wants_more = visit(letter.entry);
    }
    entry.redelivered |= message.state != Offloaded::State::kReady;
    return wants_more = pass(std::move(entry));
  });
  if (!wants_more) return;
  for (const Source& source : sources) {
    if (!(source.page != nullptr ? pass_page(*source.page) : pass(*source.entry))) return;
  }
}

}  // namespace leveret::queue
