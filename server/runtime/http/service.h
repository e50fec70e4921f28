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

// The interface between an HttpServer and the code that answers requests. If that code throws, the
// response has status 500.

namespace leveret::server {

// A body up to this size is read without asking the service. A larger body is read only for an
// HttpTask, and only a few at a time.
inline constexpr std::uint64_t kHttpSmallBody = std::uint64_t{80} * 1024;
// Bodies larger than this have a lower limit on how many are read at a time.
inline constexpr std::uint64_t kHttpMediumBody = std::uint64_t{1} << 20;

// Worker threads for one kind of request, so that a flood of that kind delays no other kind. A
// lane belongs to one HttpServer, whose loop alone uses `queue`.
struct HttpLane {
  // `share`: how many of the threads one owner may use at a time.
  HttpLane(std::string name, std::size_t threads, std::size_t share)
      : queue(threads, share), workers(std::move(name), threads) {}

  FairQueue queue;
  Workers workers;
  // True if the lane's requests may remove messages from a queue and return them. Such a response
  // must not be cut off, so a request gets 503 instead while other responses fill the memory
  // budget.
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

// A check, such as a login, that runs on a worker before a large body is read. It may block, and
// must not use the body.
struct HttpCheck {
  HttpLane* lane;
  std::string owner;
  std::function<HttpDecision(const HttpRequest&)> decide;
};
using HttpPlan = std::variant<HttpResponse, HttpTask, HttpCheck>;

// The handler and the limits of one or more HTTP listeners.
struct HttpService {
  // Runs on the server's loop, and must neither block nor use the body. It may change the path.
  std::function<HttpPlan(HttpRequest&)> plan;
  std::uint64_t max_body = 0;  // bytes; a larger body is refused
  // For receiving a complete request, and for sending a complete response.
  std::int64_t timeout_ms = 0;
};

}  // namespace leveret::server
