#include "queue/recount.h"

#include <cstdint>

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

std::string recount_queue(QueueParts& parts, const QueueBalance& sums) {
  std::string problem;
  Recount ready;
  parts.paged.for_each_page([&](const Page& page) {
    if (page.resident) return;
    if (page.run != nullptr) recount_page(page, *page.run, &problem);
    ready.messages += page.alive.size();
    ready.bytes += page.body_bytes;
  });
  Recount unacked;
  Recount kept;
  if (OffloadedMessages* offloaded = parts.paged.offloaded()) {
    offloaded->for_each([&](std::uint64_t seq, const Offloaded& message) {
      using enum Offloaded::State;
      const Page* page = parts.paged.find_page(message.page);
      if (page == nullptr || !page->alive.contains(seq)) return;
      Recount& sum = message.state == kReady ? ready : message.state == kDead ? kept : unacked;
      sum = {sum.messages + 1, sum.bytes + message.body_size};
    });
  }
  ready.compare("paged messages", {parts.paged.count(), parts.paged.body_bytes()}, &problem);
  parts.ready.for_each([&](const Entry& entry) { ready.add(*entry.message); });
  ready.compare("ready messages", {parts.ready.size(), parts.ready.body_bytes()}, &problem);
  for (const auto& [seq, held] : parts.unacked) unacked.add(*held.entry.message);
  unacked.compare("unacked messages", {parts.all_unacked().count, parts.all_unacked().body_bytes},
                  &problem);
  parts.dead.for_each([&](const Entry& entry) { kept.add(*entry.message); });
  kept.compare("kept dead letters", {parts.dead.size(), parts.dead.body_bytes()}, &problem);

  const std::uint64_t held = ready.messages + unacked.messages + kept.messages;
  if (!problem.empty() ||
      sums.entered == held + sums.acknowledged + sums.dead_lettered + sums.discarded)
    return problem;
  return std::to_string(sums.entered) + " messages have entered, but " + std::to_string(held) +
         " are in the queue, " + std::to_string(sums.acknowledged) + " were acknowledged, " +
         std::to_string(sums.dead_lettered) + " dead-lettered and " +
         std::to_string(sums.discarded) + " discarded";
}

std::string check_page(const Page* page, const std::vector<LoadedMessage>& messages) {
  std::string problem;
  if (page != nullptr && page->has_unread() && !page->unmeasured)
    recount_page(*page, messages, &problem);
  return problem;
}

}  // namespace leveret::queue
