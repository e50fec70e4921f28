#include "queue/queue_parts.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "queue/message/implicit_priority.h"

namespace leveret::queue {

QueueParts::QueueParts(const QueueOptions& options, MonotonicMs now)
    : settings(options.settings),
      ready(settings.max_priority.value_or(0)),
      consumers(settings.single_active_consumer),
      mark(options.journal_file != nullptr),
      paged(options, settings, ready, deadlines, mark),
      field_reader(options.field_reader),
      budget(*options.budget),
      last_used(now) {
  apply_deduplication();
  consumers.set_queue_paused(settings.paused);
  review_priorities();
  if (needs_selection()) start_selection(now);
}

QueueParts::~QueueParts() {
  selection.reset();
  consumers.clear();
}

bool QueueParts::read_offloaded(PageReader* reader,
                                const std::function<bool(std::uint64_t, const Offloaded&)>& wanted,
                                const std::function<bool(const Offloaded&, Entry)>& visit) const {
  // The messages of several pages may alternate.
  constexpr std::size_t kPagesKept = 8;
  if (paged.offloaded() == nullptr) return true;
  OffloadedMessages& all = *paged.offloaded();
  std::map<PageNumber, std::vector<LoadedMessage>> pages;
  bool is_complete = true;
  for (std::uint64_t seq = all.first(0); seq != kEverything; seq = all.first(seq + 1)) {
    const Offloaded& message = *all.find(seq);
    if (!wanted(seq, message)) continue;
    if (!pages.contains(message.page)) {
      std::erase_if(pages, [&](const auto& it) {
        return pages.size() > kPagesKept || paged.find_page(it.first)->alive.last() < seq;
      });
      auto read = reader ? reader->read_now(paged.page_of(message).location) : std::nullopt;
      pages[message.page] = std::move(read).value_or(std::vector<LoadedMessage>());
    }
    const LoadedMessage* loaded = find_loaded(pages[message.page], MessageSeq(seq));
    is_complete &= loaded != nullptr;
    if (loaded != nullptr && !visit(message, paged.entry_of(message, *loaded))) break;
  }
  return is_complete;
}

std::optional<QueueParts::Delivery> QueueParts::find_delivery(MessageSeq seq) const {
  if (const Unacked* held = unacked.find(seq.value))
    return Delivery{held->consumer, held->entry.message->body_size(), held->entry.appended};
  const Offloaded* message = paged.find_offloaded(seq.value);
  if (message == nullptr || message->state != Offloaded::State::kUnacked) return std::nullopt;
  return Delivery{ConsumerId(message->detail), message->body_size,
                  paged.page_of(*message).appended.contains(seq.value)};
}

bool QueueParts::exceeds_limits() const {
  return (settings.max_length &&
          ready.size() > static_cast<std::uint64_t>(*settings.max_length) + tolerated.count) ||
         (settings.max_length_bytes &&
          ready.body_bytes() >
              static_cast<std::uint64_t>(*settings.max_length_bytes) + tolerated.body_bytes);
}

const Entry* QueueParts::load_oldest(std::size_t level, Effects* effects) {
  while (true) {
    const PagedMessages::Located oldest = paged.locate(level, 0);
    if (oldest.page == 0) return oldest.entry;
    const bool is_loaded =
        selection ? paged.fetch(oldest.page, effects) : paged.read_first_page(level, effects);
    if (!is_loaded) return nullptr;
  }
}

bool QueueParts::needs_selection() const {
  const auto has_selector = [](const auto& group) { return group->selector != nullptr; };
  return settings.group_by || has_retries(settings) || settings.delivery_rate ||
         std::ranges::any_of(consumers.groups(), has_selector);
}

void QueueParts::start_selection(MonotonicMs now) {
  if (selection) return;
  const auto find_unacked = [this](std::uint64_t seq) -> const Entry* {
    const Unacked* held = unacked.find(seq);
    return held == nullptr || held->consumer == Unacked::kHeldDeath ? nullptr : &held->entry;
  };
  const auto visit_offloaded = [this](const std::function<void(const Entry&)>& visit) {
    return read_offloaded(
        paged.reader(),
        [](std::uint64_t, const Offloaded& message) { return message.is_unacked(); },
        [&visit](const Offloaded&, const Entry& entry) {
          visit(entry);
          return true;
        });
  };
  selection = std::make_unique<Selection>(
      Selection::Parts{settings, ready, paged, consumers, mark, last_seq, field_reader,
                       find_unacked, visit_offloaded},
      unacked_in_groups(), now);
}

Selection::Unacked QueueParts::unacked_in_groups() {
  Selection::Unacked entries;
  if (!settings.group_by) return entries;
  entries.reserve(unacked.size());
  for (const auto& [seq, held] : unacked) {
    if (held.consumer != Unacked::kHeldDeath) entries.push_back(&held.entry);
  }
  std::ranges::sort(entries, {}, &Entry::seq);
  return entries;
}

void QueueParts::apply_deduplication() {
  if (settings.deduplicates == (deduplication != nullptr)) return;
  deduplication.reset();
  if (!settings.deduplicates) return;
  deduplication = std::make_unique<Deduplication>(
      [this] { return paged.survey().read_unknown_values(*deduplication); });
  ready.for_each([this](const Entry& entry) { deduplication->add(*entry.message, entry.seq); });
  for (const auto& [seq, held] : unacked) {
    deduplication->add(*held.entry.message, held.entry.seq);
  }
  paged.for_each_page([this](const Page& page) {
    if (page.resident || page.run == nullptr) return;
    for (const Entry& entry : paged.alive_in_run(page)) {
      deduplication->add(*entry.message, entry.seq);
    }
  });
}

void QueueParts::use_implicit_priorities(bool implicit) {
  if (implicit == ready.has_implicit_priorities()) return;
  ready = ReadyList(implicit ? kImplicitPriorityMax : settings.max_priority.value_or(0), implicit);
  // Groups and scans know messages by their levels.
  if (selection) selection->regroup(unacked_in_groups());
}

void QueueParts::review_priorities() {
  if (ready.empty() && !paged.has_pages()) use_implicit_priorities(settings.implicit_priorities);
}

}  // namespace leveret::queue
