#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "queue/paging/page.h"
#include "queue/store/read_outcome.h"
#include "server/core/queues/queue_identity.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

class QueueHost;

// The reads of one loop's queues and streams that have failed, although their data may be intact.
// Each is repeated until it works, its messages are gone, or an operator skips it. Between two
// attempts it holds neither memory nor a worker.
//
// Home loop: the one given.
class ReadErrors {
 public:
  struct Place {
    auto operator<=>(const Place&) const = default;

    QueueId queue;
    queue::PageNumber page = 0;  // 0: it is in the log of a stream
    std::uint64_t offset = 0;    // in that log
  };

  explicit ReadErrors(Loop& loop) : loop_(loop) {}

  // `call` gets the name of a file after each attempt, once the error has lasted. It may be null.
  void on_lasting(std::function<void(const std::string&)> call) { on_lasting_ = std::move(call); }
  // Takes the outcome of any read.
  void note(const Place& place, const queue::store::ReadOutcome& outcome);

  // The read that skip() would repeat. Null: the queue has no failing read.
  std::shared_ptr<const queue::store::ReadOutcome> first_of(QueueHost& host) const;
  std::vector<queue::PageNumber> pages_of(QueueHost& host) const;
  // Reads once more, and counts what is still unreadable as a loss. then() runs exactly once.
  // REQUIRES: first_of() is not null.
  void skip(QueueHost& host, const queue::store::OnReadOutcome& then);

 private:
  struct Failure {
    queue::store::ReadOutcome last;
    MonotonicMs since = 0;
    MonotonicMs retry_at = 0;
    bool is_retrying = false;
    bool is_logged = false;
  };

  // Leaves out the pages that have gone since their last attempt.
  std::vector<Place> places_of(QueueHost& host) const;
  void retry_due();

  Loop& loop_;
  DeadlineTimer timer_{loop_, [this] { retry_due(); }};
  std::map<Place, Failure> failures_;
  std::function<void(const std::string&)> on_lasting_;
  MonotonicMs log_from_ = 0;
};

}  // namespace leveret::server
