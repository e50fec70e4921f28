#include "queue/paging/offloading.h"

#include <algorithm>
#include <map>
#include <utility>

#include "queue/removal/held_deaths.h"

namespace leveret::queue {

template <typename Visit>
void Offloading::for_each_candidate(const PageSizes& sizes, const Visit& visit) {
  using enum Offloaded::State;
  const HeldDeaths::Waiting* dying = held_.waiting();
  // Its queue would read it again at once.
  const MessageSeq next_to_die = dying == nullptr ? MessageSeq() : dying->deaths.front().seq;
  for (auto& [seq, held] : parts_.unacked) {
    if (held.consumer != Unacked::kHeldDeath) {
      visit(held.entry, kUnacked, held.consumer.value);
    } else if (held.entry.seq != next_to_die && !parts_.unwritten.contains(seq)) {
      visit(held.entry, kDying, 0);
    }
  }
  parts_.dead.for_each_waiting([&](KeptDeadLetters::Letter& letter) {
    const bool is_death_stored =
        KeptDeadLetters::reason_in(letter.entry.delivery_count).has_value();
    if (letter.too_costly_under == 0 && (is_death_stored || !letter.entry.appended))
      visit(letter.entry, kDead, static_cast<std::uint64_t>(letter.reason));
  });
  // A Selection pages out any ready message by itself.
  if (parts_.selection) return;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    std::uint64_t kept = 0;
    const std::uint64_t keep = sizes.keep_bytes == 0 ? 0 : parts_.paged.sizes().page_bytes;
    parts_.ready.for_each_loose(level, [&](Entry& entry) {
      if (kept < keep) {
        kept += entry.message->footprint();
      } else if (entry.expires_at >= sizes.keep_due_before) {
        visit(entry, kReady, 0);
      }
    });
  }
}

bool Offloading::has_copy(const Entry& entry, Offloaded::State state) const {
  const Page* page = parts_.paged.page_of(entry);
  return page != nullptr && page->stored && !page->amended &&
         page->is_dead == (state == Offloaded::State::kDead);
}

std::uint64_t Offloading::drop_bodies(const PageSizes& sizes) {
  using enum Offloaded::State;
  struct Chosen {
    MessageSeq seq;
    Offloaded message;
    std::uint8_t priority = 0;
  };
  std::vector<Chosen> chosen;
  std::uint64_t bytes = 0;
  for_each_candidate(sizes, [&](const Entry& entry, Offloaded::State state, std::uint64_t detail) {
    if (!has_copy(entry, state)) return;
    bytes += memory_of(*entry.message);
    chosen.push_back({entry.seq,
                      {.detail = detail,
                       .page = entry.page,
                       .body_size = static_cast<std::uint32_t>(entry.message->body_size()),
                       .delivery_count = entry.delivery_count,
                       .plain_returns = entry.plain_returns,
                       .state = state,
                       .redelivered = entry.redelivered,
                       .was_delivered = state == kUnacked},
                      entry.message->priority()});
  });
  std::ranges::sort(chosen, {}, &Chosen::seq);
  for (const auto& [seq, message, priority] : chosen) {
    std::optional<MonotonicMs> expires_at;
    if (message.state == kReady) {
      expires_at = parts_.ready.take(seq, priority).value_or(Entry()).expires_at;
    } else if (message.state == kDead) {
      parts_.dead.offload(seq);
    } else {
      parts_.unacked.take_keeping_credit(seq);
    }
    parts_.paged.start_offloading().add(seq.value, message, expires_at);
    if (expires_at) parts_.paged.due().note_deadline(parts_.paged.page_of(message));
  }
  return bytes;
}

std::uint64_t Offloading::write_pages(std::uint64_t bytes, const PageSizes& sizes,
                                      Effects* effects) {
  // A page is worth its write if it holds at least this part of a full one.
  constexpr std::uint64_t kWrittenPartMin = 8;
  struct Run {
    std::vector<Entry*> entries;
    std::uint64_t bytes = 0;
  };
  // By level, and by whether they are dead letters.
  std::map<std::pair<std::size_t, bool>, Run> runs;
  for_each_candidate(sizes, [&](Entry& entry, Offloaded::State state, std::uint64_t) {
    const Page* page = parts_.paged.page_of(entry);
    if ((page != nullptr && !page->stored) || has_copy(entry, state)) return;
    if (state == Offloaded::State::kUnacked && entry.published_at >= sizes.keep_published_from)
      return;
    Run& run = runs[{parts_.ready.level_of(*entry.message), state == Offloaded::State::kDead}];
    run.entries.push_back(&entry);
    run.bytes += memory_of(*entry.message);
  });
  std::uint64_t written = 0;
  for (auto& [key, run] : runs) {
    const auto [level, is_dead] = key;
    if (written >= bytes || run.bytes < sizes.page_bytes / kWrittenPartMin) continue;
    if (is_dead && std::ranges::any_of(run.entries, &Entry::appended) &&
        !parts_.budget.may_store_dead_letters_in_page())
      continue;
    std::ranges::sort(run.entries, {}, &Entry::seq);
    std::size_t count = 0;
    while (count < run.entries.size() && written < bytes)
      written += memory_of(*run.entries[count++]->message);
    run.entries.resize(count);
    if (is_dead) {
      write_dead_letters(level, run.entries, effects);
    } else {
      parts_.paged.copy_to_pages(level, run.entries, effects);
    }
  }
  return written;
}

void Offloading::write_dead_letters(std::size_t level, const std::vector<Entry*>& entries,
                                    Effects* effects) {
  parts_.paged.copy_to_pages(level, entries, effects);
  for (const Entry* entry : entries) {
    Page& page = *parts_.paged.page_of(*entry);
    page.is_dead = true;
    // These notes in the saved state tell a start that the page has no ready messages.
    if (entry->appended)
      page.returns[entry->seq.value] = {.delivery_count = entry->delivery_count,
                                        .is_durable = true};
  }
}

}  // namespace leveret::queue
