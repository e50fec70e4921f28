#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>

#include "server/runtime/http/fair_queue.h"
#include "server/runtime/http/message.h"
#include "server/runtime/loop/workers.h"

// What an HttpServer asks of the code that answers requests. What that code throws is answered
// with 500.

namespace leveret::server {

// A body up to this size is read without asking the service. A larger body is read only for an
// HttpTask, and only a few at a time.
inline constexpr std::uint64_t kHttpSmallBody = std::uint64_t{80} * 1024;
// Fewer still are read at a time of the bodies that are larger than this.
inline constexpr std::uint64_t kHttpMediumBody = std::uint64_t{1} << 20;

// Worker threads for one kind of request, so that a flood of that kind delays no other kind. A
// lane belongs to one HttpServer, whose loop alone uses `queue`.
struct HttpLane {
  // `share`: how many of the threads one owner may use at a time.
  HttpLane(std::string name, std::size_t threads, std::size_t share)
      : queue(threads, share), workers(std::move(name), threads) {}

  FairQueue queue;
  Workers workers;
  // Its requests may take messages from a queue, and answer with them. Such an answer must not be
  // cut off, so a request gets 503 instead while other answers fill the memory budget.
  bool answers_with_messages = false;
};

// Answers a complete request on a worker, and may block.
struct HttpTask {
  HttpLane* lane;
  std::string owner;  // the user or host whose share of the lane it uses
  std::uint64_t body_max;
  std::function<HttpResponse(const HttpRequest&)> answer;
};
using HttpDecision = std::variant<HttpResponse, HttpTask>;

// Decides on a worker, and may block, before a large body is read: a login. It must not use the
// body.
struct HttpCheck {
  HttpLane* lane;
  std::string owner;
  std::function<HttpDecision(const HttpRequest&)> decide;
};
using HttpPlan = std::variant<HttpResponse, HttpTask, HttpCheck>;

// What answers on some ports.
struct HttpService {
  // Runs on the server's loop, and must neither block nor use the body.
  std::function<HttpPlan(const HttpRequest&)> plan;
  std::uint64_t max_body = 0;   // bytes; no task gets more
  std::int64_t timeout_ms = 0;  // for a whole request to come, and for a whole answer to be taken
};

}  // namespace leveret::server
