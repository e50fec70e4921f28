#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/base/assert.h"
#include "queue/message_queue.h"

// How a queue accounts for the messages that leave it, and the check of that account.
namespace leveret::queue {
namespace {

struct Recount {
  void add(const Message& message) {
    ++messages;
    bytes += message.body_size();
  }
  // Sets *problem, unless it is set already or the queue's figures are right.
  void compare(const char* what, const Recount& claimed, std::string* problem) const {
    if (!problem->empty() || (messages == claimed.messages && bytes == claimed.bytes)) return;
    *problem =
        std::string(what) + " are counted as " + claimed.text() + ", but a recount finds " + text();
  }
  std::string text() const {
    // A counter that has wrapped around is easier to read as a negative number.
    return std::to_string(static_cast<std::int64_t>(messages)) + " with " +
           std::to_string(static_cast<std::int64_t>(bytes)) + " bytes";
  }

  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
};

// `contents` may include messages that have left the page.
template <typename Contents>
void recount_page(const Page& page, const Contents& contents, std::string* problem) {
  Recount found;
  for (const auto& it : contents) {
    if (page.alive.contains(it.seq.value)) found.add(*it.message);
  }
  found.compare("the messages of a page", {page.count, page.body_bytes}, problem);
}

}  // namespace

void MessageQueue::discard_now(const Entry& entry, DeadLetterReason reason, Effects* effects) {
  if (!settings_.dead_letter_exchange) {
    ++deaths_[0][static_cast<std::size_t>(reason)];
    return drop(entry, {discard_reason_of(reason)}, effects);
  }
  if (!settings_.keeps_dead_letters()) ++balance_.dead_lettered;
  if (!entry.redelivered) return forget(entry, reason, effects);
  Entry as_published = entry;
  as_published.message = without_retry_time(entry.message);
  forget(as_published, reason, effects);
}

void MessageQueue::drop(const Entry& entry, const Discard& why, Effects* effects) {
  count_discard(why);
  if (!keeps(why.reason) || why.intended) return forget(entry, std::nullopt, effects);
  const std::size_t first = effects->size();
  forget(entry, std::nullopt, effects);
  add_discard_effect(entry, why.reason, first, effects);
}

void MessageQueue::add_discard_effect(const Entry& entry, DiscardReason reason, std::size_t first,
                                      Effects* effects) {
  Effect& effect = entry.appended ? (*effects)[first] : effects->emplace_back();
  LEVERET_ASSERT(!entry.appended || effect.kind == Effect::Kind::kSettle);
  effect.kind = Effect::Kind::kDiscard;
  effect.discarded = reason;
  effect.seq = entry.seq;
  effect.delivery_count = entry.delivery_count;
  effect.published_at = entry.published_at;
  effect.message = entry.redelivered ? without_retry_time(entry.message) : entry.message;
}

void MessageQueue::count_discard(const Discard& discard) {
  balance_.discarded += discard.count;
  merge_discard(discard, &discards_);
}

QueueBalance MessageQueue::balance() const {
  QueueBalance balance = balance_;
  balance.entered += last_seq_;
  return balance;
}

std::string MessageQueue::check_balance() {
  std::string problem;
  Recount ready;
  paged_.for_each_page([&](const Page& page) {
    if (page.resident) return;
    if (page.run != nullptr) recount_page(page, *page.run, &problem);
    ready.messages += page.alive.size();
    ready.bytes += page.body_bytes;
  });
  ready.compare("paged messages", {paged_.count(), paged_.body_bytes()}, &problem);
  ready_.for_each([&](const Entry& entry) { ready.add(*entry.message); });
  ready.compare("ready messages", {ready_.size(), ready_.body_bytes()}, &problem);
  Recount unacked;
  for (const auto& [seq, held] : unacked_) unacked.add(*held.entry.message);
  unacked.compare("unacked messages", {unacked_.size(), unacked_bytes_}, &problem);
  Recount kept;
  dead_.for_each([&](const Entry& entry) { kept.add(*entry.message); });
  kept.compare("kept dead letters", {dead_.size(), dead_.body_bytes()}, &problem);

  const QueueBalance sums = balance();
  const std::uint64_t held = ready.messages + unacked.messages + kept.messages;
  if (!problem.empty() ||
      sums.entered == held + sums.acknowledged + sums.dead_lettered + sums.discarded)
    return problem;
  return std::to_string(sums.entered) + " messages have entered, but " + std::to_string(held) +
         " are in the queue, " + std::to_string(sums.acknowledged) + " were acknowledged, " +
         std::to_string(sums.dead_lettered) + " dead-lettered and " +
         std::to_string(sums.discarded) + " discarded";
}

std::string MessageQueue::check_page(PageNumber number,
                                     const std::vector<LoadedMessage>& messages) const {
  std::string problem;
  const Page* page = paged_.find_page(number);
  if (page != nullptr && !page->resident && !page->unmeasured)
    recount_page(*page, messages, &problem);
  return problem;
}

}  // namespace leveret::queue
