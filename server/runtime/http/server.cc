#include "server/runtime/http/server.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <string_view>
#include <sys/resource.h>
#include <sys/socket.h>
#include <type_traits>
#include <vector>

#include "protocol/base/words.h"
#include "server/runtime/http/local_client.h"
#include "server/runtime/json/writer.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr std::string_view kStartOfEveryAnswer = "HTTP/1.1 ";

std::size_t http_connections_max() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return std::min<std::size_t>(limit.rlim_cur / 2, 16384);
}

// One owner may hold half of the slots.
FairQueue body_slots(std::uint64_t slots) {
  return {slots, std::max<std::size_t>(slots / 2, 1)};
}

HttpResponse http_failure(int status, std::string_view reason) {
  return HttpResponse(
      status, json_object([&](JsonWriter& out) {
        out.field("error", status < 500 ? "bad_request" : "internal_error").field("reason", reason);
      }));
}

HttpResponse http_busy(int status, std::string_view reason) {
  HttpResponse response(status, json_object([&](JsonWriter& out) {
                          out.field("error", "busy").field("reason", reason);
                        }));
  response.headers["retry-after"] = "1";
  return response;
}

HttpResponse body_too_large(std::uint64_t limit, const HttpService& service) {
  return http_failure(
      413, limit >= service.max_body
               ? fmt::format("the body is larger than max_body, {} bytes", service.max_body)
               : fmt::format("the body is larger than {} bytes, the limit for this path", limit));
}

template <typename Result, typename Request>
Result call_safely(const std::function<Result(Request)>& work,
                   std::type_identity_t<Request> request) {
  try {
    return work(request);
  } catch (const std::exception& error) {
    log_of(LogArea::kHttp).error("a request of {} has failed: {}", request.peer.host, error.what());
    return http_failure(500, error.what());
  }
}

bool only_reads(const HttpRequest& request) {
  return request.method == "GET" || request.method == "HEAD";
}

}  // namespace

HttpServer::HttpServer(const Clock& clock, std::uint64_t memory)
    : loops_(0, clock),
      budget_(std::min<std::uint64_t>(128U << 20, memory / 16)),
      medium_bodies_(body_slots(std::clamp<std::uint64_t>(memory >> 26, 4, 16))),
      large_bodies_(body_slots(std::clamp<std::uint64_t>(memory >> 29, 1, 2))) {
  loop_.post([this](Loop&) { close_overdue(); });
}

HttpServer::~HttpServer() {
  loop_.stop();
  loop_.join();
}

void HttpServer::accept(std::unique_ptr<Transport> transport, HttpService& service) {
  if (!std::exchange(has_started_, true)) loop_.start("http");
  loop_.post([this, shared = std::shared_ptr(std::move(transport)), &service](Loop&) {
    add(shared, service);
  });
}

void HttpServer::add(const std::shared_ptr<Transport>& transport, HttpService& service) {
  if (connections_.size() >= http_connections_max()) close(by_deadline_.begin()->second);
  const ConnectionId id(++last_id_);
  transport->socket().watch(loop_, [this, id](Socket::Ready) { serve(id); });
  Connection& connection = connections_[id];
  connection.id = id;
  connection.transport = transport;
  connection.service = &service;
  connection.probe_timer.emplace(loop_, [&socket = transport->socket()] { socket.read_again(); });
  enter(connection, Connection::Phase::kReading);
}

HttpServer::Connection* HttpServer::find(ConnectionId id) {
  const auto at = connections_.find(id);
  return at == connections_.end() ? nullptr : &at->second;
}

void HttpServer::enter(Connection& connection, Connection::Phase phase) {
  using Phase = Connection::Phase;
  constexpr MonotonicMs kDrainMs = 2000;
  constexpr MonotonicMs kQueuedMs = 60'000;
  by_deadline_.erase({connection.deadline, connection.id});
  connection.phase = phase;
  connection.deadline = loop_.now() + connection.service->timeout_ms;
  if (phase == Phase::kDraining) connection.deadline = loop_.now() + kDrainMs;
  if (phase == Phase::kQueued) connection.deadline = loop_.now() + kQueuedMs;
  if (phase == Phase::kWorking) connection.deadline = INT64_MAX;
  by_deadline_.emplace(connection.deadline, connection.id);
}

void HttpServer::serve(ConnectionId id) {
  Connection* connection = find(id);
  if (connection == nullptr) return;
  if (write(*connection) && read(*connection) && probe(*connection)) return account(*connection);
  if (const std::string problem = connection->transport->problem(); !problem.empty()) {
    log_of(LogArea::kHttp)
        .warn("HTTP connection {}: {}", connection->transport->peer().name(), problem);
  }
  close(id);
}

bool HttpServer::read(Connection& connection) {
  using Phase = Connection::Phase;
  // The next request may have come with the last one.
  if (connection.phase == Phase::kReading && !connection.exchange.reader &&
      !connection.input.empty())
    parse(connection);
  if (connection.phase != Phase::kReading && connection.phase != Phase::kDraining) return true;
  std::array<char, std::size_t{64} * 1024> bytes;
  const Transport::Result result = connection.transport->read(bytes.data(), bytes.size());
  if (result.bytes == 0) return result.status == Transport::Status::kWait;
  connection.transport->socket().read_again();
  if (connection.phase == Phase::kDraining) {
    // Many clients send all of a refused body before they read the refusal.
    if (loop_.now() < connection.written_at + connection.service->timeout_ms)
      enter(connection, Phase::kDraining);
    return true;
  }
  connection.input.append(bytes.data(), result.bytes);
  parse(connection);
  return true;
}

// A client that has disconnected looks the same as one that has only shut down its sending side and
// waits for the response. The server sends the first bytes of the response to find out: a client
// that has disconnected answers with a TCP reset.
bool HttpServer::probe(Connection& connection) {
  using Phase = Connection::Phase;
  // Some scripts send a change and close at once. A quick change is still carried out.
  constexpr MonotonicMs kGraceMs = 1000;
  constexpr MonotonicMs kRecheckMs = 100;
  if (connection.phase != Phase::kQueued && connection.phase != Phase::kWorking) return true;
  Socket& socket = connection.transport->socket();
  const Socket::State state = socket.state();
  if (state == Socket::State::kQuiet) {
    socket.await_input();
    return true;
  }
  // The socket stays readable from now on, so no event would report a change.
  connection.probe_timer->run_by(loop_.now() + kRecheckMs);
  if (state == Socket::State::kHasInput) return true;
  if (!connection.probe_at) {
    const MonotonicMs grace = only_reads(connection.exchange.reader->message()) ? 0 : kGraceMs;
    connection.probe_at = loop_.now() + grace;
  }
  if (loop_.now() < *connection.probe_at) return true;
  if (!std::exchange(connection.probed, true)) {
    connection.output.buffer().append(kStartOfEveryAnswer);
    if (!write(connection)) return false;
  }
  return socket.state() != Socket::State::kBroken;
}

void HttpServer::parse(Connection& connection) {
  using State = HttpReader<HttpRequest>::State;
  const HttpService& service = *connection.service;
  Exchange& exchange = connection.exchange;
  if (!exchange.reader) {
    exchange.reader = std::make_shared<HttpReader<HttpRequest>>(service.max_body);
    // The pause before a request does not count against the time for the request.
    enter(connection, Connection::Phase::kReading);
  }
  const State state = exchange.reader->read(connection.input);
  if (connection.input.empty()) connection.input.release();
  exchange.is_complete = state == State::kComplete;
  switch (state) {
    case State::kHead:
      return;
    case State::kBody:
    case State::kComplete:
      return advance(connection);
    case State::kMalformed:
      return respond(connection, http_failure(400, "the request is malformed"));
    case State::kHeadTooLarge:
      return respond(connection, http_failure(431,
                                              "the request has more than 100 headers, more than 96 "
                                              "KiB of headers, or a URL longer than 32 KiB"));
    case State::kBodyTooLarge:
      return respond(connection, body_too_large(service.max_body, service));
  }
}

void HttpServer::advance(Connection& connection) {
  Exchange& exchange = connection.exchange;
  HttpRequest& request = exchange.reader->message();
  const std::optional<std::uint64_t> declared = exchange.reader->declared_length();
  const std::uint64_t length = declared.value_or(request.body.size());
  if (!exchange.task) {
    if (!exchange.is_complete && length <= kHttpSmallBody && !request.headers.contains("expect"))
      return;
    request.peer = connection.transport->peer();
    if (is_relayed_from_elsewhere(request)) request.peer.is_loopback = false;
    request.abandoned = std::make_shared<std::atomic<bool>>(false);
    HttpPlan plan = call_safely(connection.service->plan, request);
    if (auto* response = std::get_if<HttpResponse>(&plan))
      return respond(connection, std::move(*response));
    if (auto* check = std::get_if<HttpCheck>(&plan)) {
      const HttpCheck& kept = exchange.check.emplace(std::move(*check));
      return enqueue(connection, {&kept.lane->queue, kept.owner});
    }
    exchange.task = std::get<HttpTask>(std::move(plan));
  }
  const HttpTask& task = *exchange.task;
  const std::uint64_t limit = std::min(task.body_max, connection.service->max_body);
  if (length > limit) return respond(connection, body_too_large(limit, *connection.service));
  if (exchange.is_complete) return enqueue(connection, {&task.lane->queue, task.owner});
  if (length > kHttpSmallBody) {
    const std::uint64_t most = declared.value_or(limit);
    if (!exchange.may_be_large) {
      return enqueue(connection,
                     {most > kHttpMediumBody ? &large_bodies_ : &medium_bodies_, task.owner});
    }
    // A body that grows step by step would need up to twice the memory.
    if (declared) request.body.reserve(most);
  }
  if (request.headers.erase("expect") > 0) {
    write_start(connection, "HTTP/1.1 100 Continue\r\n\r\n");
    connection.transport->socket().read_again();
  }
}

void HttpServer::enqueue(Connection& connection, Ticket ticket) {
  FairQueue& queue = *ticket.queue;
  if (!queue.add(ticket.owner, connection.id)) {
    return respond(connection,
                   http_busy(429, fmt::format("{} requests of this user or host are waiting "
                                              "already; send fewer at a time",
                                              FairQueue::kWaitingMax)));
  }
  connection.exchange.waits = std::move(ticket);
  enter(connection, Connection::Phase::kQueued);
  start_waiting(queue);
}

void HttpServer::start_waiting(FairQueue& queue) {
  while (const std::optional<ConnectionId> id = queue.take()) {
    Connection& connection = connections_.at(*id);
    Exchange& exchange = connection.exchange;
    Ticket slot = std::exchange(exchange.waits, std::nullopt).value();
    connection.carries_messages =
        exchange.is_complete && exchange.task && exchange.task->lane->answers_with_messages;
    if (connection.carries_messages && !make_room_for_answer(budget_)) {
      queue.release(slot.owner);
      respond(connection, http_busy(503,
                                    "other clients are still reading large answers, so nothing was "
                                    "done; try again"));
      continue;
    }
    if (exchange.check || exchange.is_complete) {
      run(connection, slot);
      continue;
    }
    exchange.upload = std::move(slot);
    exchange.may_be_large = true;
    enter(connection, Connection::Phase::kReading);
    advance(connection);
    connection.transport->socket().read_again();
  }
}

void HttpServer::release(const std::optional<Ticket>& slot) {
  if (!slot) return;
  slot->queue->release(slot->owner);
  start_waiting(*slot->queue);
}

void HttpServer::run(Connection& connection, const Ticket& slot) {
  Exchange& exchange = connection.exchange;
  HttpLane* lane = nullptr;
  std::function<HttpDecision(const HttpRequest&)> work;
  if (exchange.check) {
    lane = exchange.check->lane;
    work = std::move(exchange.check->decide);
    exchange.check.reset();
  } else if (exchange.task) {
    lane = exchange.task->lane;
    work = std::move(exchange.task->answer);
  }
  enter(connection, Connection::Phase::kWorking);
  // The body stays in memory until the worker is done, even if the connection closes before that.
  lane->workers.post([this, id = connection.id, slot, work, reader = exchange.reader,
                      upload = std::exchange(exchange.upload, std::nullopt)]() mutable {
    const auto decision = std::make_shared<HttpDecision>(call_safely(work, reader->message()));
    reader.reset();
    loop_.post([this, id, slot, upload, decision](Loop& loop) {
      const auto* response = std::get_if<HttpResponse>(decision.get());
      if (response != nullptr && response->delay_ms > 0) {
        loop.call_at(loop.now() + response->delay_ms,
                     [this, id, decision](Loop&) { follow(id, std::move(*decision)); });
      } else {
        follow(id, std::move(*decision));
      }
      release(slot);
      release(upload);
    });
  });
}

void HttpServer::follow(ConnectionId id, HttpDecision decision) {
  Connection* connection = find(id);
  if (connection == nullptr) return;
  if (auto* response = std::get_if<HttpResponse>(&decision)) {
    // A client cannot ask again for the response to a change, so that response is always sent.
    if (only_reads(connection->exchange.reader->message()) &&
        !make_room_for_answer(response->body.size())) {
      *response = http_busy(503,
                            "other clients are still reading large answers; try again, or ask for "
                            "a page or for fewer columns");
    }
    respond(*connection, std::move(*response));
  } else {
    connection->exchange.task = std::get<HttpTask>(std::move(decision));
    enter(*connection, Connection::Phase::kReading);
    advance(*connection);
  }
  serve(id);
}

void HttpServer::write_start(Connection& connection, std::string_view head) {
  if (std::exchange(connection.probed, false)) head.remove_prefix(kStartOfEveryAnswer.size());
  connection.output.buffer().append(head);
}

void HttpServer::respond(Connection& connection, HttpResponse response) {
  HttpReader<HttpRequest>& reader = *connection.exchange.reader;
  connection.keeps_alive = connection.exchange.is_complete && reader.keeps_alive();
  response.headers["connection"] = connection.keeps_alive ? "keep-alive" : "close";
  response.headers["date"] = http_date(loop_.clock().wall_ms() / 1000);
  response.headers["x-content-type-options"] = "nosniff";
  Buffer head;
  write_head(response, head);
  write_start(connection, head.view());
  if (reader.message().method != "HEAD") {
    connection.body = std::move(response.body);
    connection.output.borrow(nullptr, connection.body);
  }
  connection.written_at = loop_.now();
  enter(connection, Connection::Phase::kWriting);
  end_exchange(connection);
  connection.transport->socket().read_again();
}

void HttpServer::end_exchange(Connection& connection) {
  const Exchange ended = std::exchange(connection.exchange, {});
  if (ended.waits) ended.waits->queue->remove(ended.waits->owner, connection.id);
  if (ended.reader && ended.reader->message().abandoned) *ended.reader->message().abandoned = true;
  release(ended.upload);
}

bool HttpServer::write(Connection& connection) {
  using Phase = Connection::Phase;
  if (connection.output.empty()) return true;
  const Transport::Result result = connection.transport->write(connection.output);
  if (result.bytes > 0) connection.written_at = loop_.now();
  if (result.status != Transport::Status::kMore || connection.phase != Phase::kWriting)
    return result.status != Transport::Status::kLost;
  connection.output.release();
  std::string().swap(connection.body);
  // Closing a socket with unread input sends a TCP reset, and the client could lose the response.
  if (!connection.keeps_alive && !connection.transport->peer().tls)
    ::shutdown(connection.transport->descriptor(), SHUT_WR);
  enter(connection, connection.keeps_alive ? Phase::kReading : Phase::kDraining);
  return true;
}

bool HttpServer::make_room_for_answer(std::size_t bytes) {
  constexpr std::size_t kAlwaysSent = std::size_t{256} * 1024;
  constexpr MonotonicMs kStalledMs = 2000;
  const auto fits = [&] {
    const std::size_t largest = by_held_.empty() ? 0 : by_held_.rbegin()->first;
    return held_ + bytes - std::max(largest, bytes) <= budget_;
  };
  if (bytes <= kAlwaysSent || fits()) return true;
  std::vector<ConnectionId> stalled;
  for (auto at = by_held_.rbegin(); at != by_held_.rend() && at->first > kAlwaysSent; ++at) {
    const Connection& other = connections_.at(at->second);
    if (other.phase == Connection::Phase::kWriting && !other.carries_messages &&
        loop_.now() - other.written_at > kStalledMs)
      stalled.push_back(other.id);
  }
  for (const ConnectionId id : stalled) {
    if (!fits()) close(id);
  }
  return fits();
}

void HttpServer::account(Connection& connection) {
  const Exchange& exchange = connection.exchange;
  std::size_t held = connection.input.capacity() + connection.body.size();
  if (exchange.reader) {
    const HttpRequest& request = exchange.reader->message();
    held += (exchange.may_be_large ? 0 : request.body.capacity()) + request.target.size() +
            (request.path.size() + 3 * request.query.size()) * sizeof(std::string);
    for (const auto& [name, value] : request.headers) held += name.size() + value.size();
  }
  by_held_.erase({connection.held, connection.id});
  held_ += held - std::exchange(connection.held, held);
  if (held > 0) by_held_.emplace(held, connection.id);
  // The largest connection does not count, so that one large response can always be sent.
  while (!by_held_.empty() && held_ - by_held_.rbegin()->first > budget_) {
    // Responses that carry messages are spared. They are few, and start_waiting() limits them.
    std::size_t spared = 0;
    auto largest = by_held_.rbegin();
    for (; largest != by_held_.rend(); ++largest) {
      const Connection& other = connections_.at(largest->second);
      if (!other.carries_messages || other.phase != Connection::Phase::kWriting) break;
      spared += largest->first;
    }
    if (largest == by_held_.rend() || held_ - spared - largest->first <= budget_) return;
    log_of(LogArea::kHttp)
        .warn("HTTP clients hold {} MiB; closing the connection that holds the most", held_ >> 20);
    close(largest->second);
  }
}

void HttpServer::close(ConnectionId id) {
  const auto taken = connections_.extract(id);
  Connection& connection = taken.mapped();
  held_ -= connection.held;
  by_held_.erase({connection.held, id});
  by_deadline_.erase({connection.deadline, id});
  end_exchange(connection);
}

void HttpServer::close_overdue() {
  while (!by_deadline_.empty() && by_deadline_.begin()->first <= loop_.now()) {
    Connection& connection = connections_.at(by_deadline_.begin()->second);
    if (connection.phase == Connection::Phase::kQueued) {
      respond(connection, http_busy(503,
                                    "the request has waited 60 seconds behind other requests and "
                                    "was not carried out; send fewer at a time"));
    } else {
      close(connection.id);
    }
  }
  loop_.call_at(loop_.now() + 500, [this](Loop&) { close_overdue(); });
}

}  // namespace leveret::server
