#include "server/core/queues/memory/read_errors.h"

#include <algorithm>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/stream_host.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

using queue::store::IfUnreadable;
using queue::store::ReadOutcome;

constexpr MonotonicMs kReadErrorTickMs = 50;

// A failing disk can take seconds for an attempt, during which it serves no other queue.
MonotonicMs pause_after_read_error(MonotonicMs failing_ms, MonotonicMs attempt_ms) {
  constexpr MonotonicMs kUsualMaxMs = 2000;
  constexpr MonotonicMs kSlowMaxMs = 60'000;
  return std::max(std::min(failing_ms / 2, kUsualMaxMs), std::min(4 * attempt_ms, kSlowMaxMs));
}

bool still_needs(QueueHost& host, const ReadErrors::Place& place) {
  if (place.page == 0) return true;
  const queue::Page* page = host.core().pages().find_page(place.page);
  return page != nullptr && page->has_unread();
}

}  // namespace

void ReadErrors::note(const Place& place, const ReadOutcome& outcome) {
  loop_.assert_home();
  constexpr MonotonicMs kLogEveryMs = 10'000;
  constexpr MonotonicMs kLastingMs = 10'000;
  QueueHost* host = queues_of(loop_).find(place.queue);
  if (host == nullptr) return;
  const QueueIdentity& queue = host->identity();
  if (!outcome.error) {
    const auto ended = failures_.extract(place);
    if (ended && ended.mapped().is_logged) {
      log_of(LogArea::kStore)
          .info("queue '{}' in vhost '{}' no longer waits for {}", queue.name, queue.vhost,
                ended.mapped().last.error->file);
    }
    if (place.page == 0) host->stream()->readers().wake();
    return;
  }
  const MonotonicMs now = loop_.now();
  Failure& failure = failures_.try_emplace(place, Failure{{}, now, now}).first->second;
  failure.last = outcome;
  failure.retry_at = now + pause_after_read_error(now - failure.since, now - failure.retry_at);
  failure.is_retrying = false;
  timer_.run_by(now + kReadErrorTickMs);
  if (!failure.is_logged && now >= log_from_) {
    failure.is_logged = true;
    log_from_ = now + kLogEveryMs;
    log_of(LogArea::kStore)
        .error(
            "queue '{}' in vhost '{}' cannot {}; it keeps the messages and tries again; see "
            "`leveretctl attention`",
            queue.name, queue.vhost, outcome.error->what);
  }
  if (on_lasting_ && now - failure.since >= kLastingMs && !outcome.error->used_up())
    on_lasting_(outcome.error->file);
  host->refuse_overdue_gets("cannot " + outcome.error->what);
}

void ReadErrors::retry_due() {
  std::vector<Place> due;
  for (auto at = failures_.begin(); at != failures_.end();) {
    auto& [place, failure] = *at;
    QueueHost* host = queues_of(loop_).find(place.queue);
    const bool is_over = host == nullptr || !still_needs(*host, place);
    // A queue waits for its answer even if the page has gone.
    if (!failure.is_retrying && (is_over || failure.retry_at <= loop_.now())) {
      failure.is_retrying = true;
      failure.retry_at = loop_.now();
      due.push_back(place);
    }
    at = is_over ? failures_.erase(at) : std::next(at);
  }
  if (!failures_.empty()) timer_.run_by(loop_.now() + kReadErrorTickMs);
  for (const Place& place : due) {
    if (place.page != 0) {
      queues_of(loop_).page_reads().enqueue(place.queue, place.page);
    } else if (QueueHost* host = queues_of(loop_).find(place.queue)) {
      host->stream()->log().read_again(place.offset, IfUnreadable::kWait,
                                       std::bind_front(&ReadErrors::note, this, place));
    }
  }
}

std::vector<ReadErrors::Place> ReadErrors::places_of(QueueHost& host) const {
  std::vector<Place> places;
  for (auto at = failures_.lower_bound({host.id()});
       at != failures_.end() && at->first.queue == host.id(); ++at) {
    if (still_needs(host, at->first)) places.push_back(at->first);
  }
  return places;
}

std::shared_ptr<const ReadOutcome> ReadErrors::first_of(QueueHost& host) const {
  loop_.assert_home();
  const std::vector<Place> places = places_of(host);
  return places.empty() ? nullptr : std::make_shared<ReadOutcome>(failures_.at(places[0]).last);
}

std::vector<queue::PageNumber> ReadErrors::pages_of(QueueHost& host) const {
  loop_.assert_home();
  std::vector<queue::PageNumber> pages;
  for (const Place& place : places_of(host)) {
    if (place.page != 0) pages.push_back(place.page);
  }
  return pages;
}

void ReadErrors::skip(QueueHost& host, const queue::store::OnReadOutcome& then) {
  loop_.assert_home();
  const Place place = places_of(host).front();
  const auto finish = [this, place, then](const ReadOutcome& outcome) {
    note(place, outcome);
    if (QueueHost* same = queues_of(loop_).find(place.queue); same != nullptr && !outcome.error) {
      // A queue counts what its page has lost.
      if (place.page == 0 && outcome.messages > 0)
        discard(*same, {.count = outcome.messages,
                        .because = queue::store::kSkippedUnreadable,
                        .can_be_kept = false});
      same->report_discards();
      // Only a saved state makes the skip of a page permanent.
      journal_of(loop_).commit_point().store().save_state(/*always=*/true);
    }
    then(outcome);
  };
  if (place.page == 0)
    return host.stream()->log().read_again(place.offset, IfUnreadable::kSkip, finish);
  store_of(loop_).page_in(host.store_key(), place.page, finish, nullptr, IfUnreadable::kSkip);
}

}  // namespace leveret::server
