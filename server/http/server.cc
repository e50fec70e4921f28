#include "server/http/server.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <string_view>
#include <sys/resource.h>
#include <sys/socket.h>

#include "protocol/base/thread.h"
#include "server/json/writer.h"
#include "server/process/log_area.h"

namespace leveret::server {
namespace {

std::size_t http_connections_max() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return std::min<std::size_t>(limit.rlim_cur / 2, 16384);
}

HttpResponse http_failure(int status, std::string_view reason) {
  return HttpResponse(
      status, json_object([&](JsonWriter& out) {
        out.field("error", status < 500 ? "bad_request" : "internal_error").field("reason", reason);
      }));
}

HttpResponse answer_safely(const HttpService& service, const HttpRequest& request) {
  try {
    return service.answer(request);
  } catch (const std::exception& error) {
    log_of(LogArea::kHttp).error("a request of {} has failed: {}", request.peer.host, error.what());
    return http_failure(500, error.what());
  }
}

}  // namespace

HttpServer::HttpServer(const Clock& clock, std::size_t budget) : loops_(0, clock), budget_(budget) {
  loop_.sleep_in(events_);
  loop_.at(Step::kRead, [this] {
    while (const SocketEvents::Event* event = events_.next()) serve(event->id);
  });
  loop_.post([this](Loop&) { close_overdue(); });
}

HttpServer::~HttpServer() {
  loop_.stop();
  if (thread_.joinable()) thread_.join();
}

void HttpServer::accept(std::unique_ptr<Transport> transport, HttpService& service) {
  if (!thread_.joinable()) thread_ = start_thread("http", [this] { loop_.run(); });
  loop_.post([this, shared = std::shared_ptr(std::move(transport)), &service](Loop&) {
    add(shared, service);
  });
}

void HttpServer::add(const std::shared_ptr<Transport>& transport, HttpService& service) {
  if (connections_.size() >= http_connections_max()) close(by_deadline_.begin()->second);
  const ConnectionId id(++last_id_);
  if (!events_.watch(transport->descriptor(), id)) return;
  Connection& connection = connections_[id];
  connection.id = id;
  connection.transport = transport;
  connection.service = &service;
  enter(connection, Connection::Phase::kReading);
}

void HttpServer::enter(Connection& connection, Connection::Phase phase) {
  constexpr MonotonicMs kDrainMs = 2000;
  by_deadline_.erase({connection.deadline, connection.id});
  connection.phase = phase;
  connection.deadline =
      loop_.now() +
      (phase == Connection::Phase::kDraining ? kDrainMs : connection.service->timeout_ms);
  if (phase == Connection::Phase::kWorking) connection.deadline = INT64_MAX;
  by_deadline_.emplace(connection.deadline, connection.id);
}

void HttpServer::serve(ConnectionId id) {
  const auto at = connections_.find(id);
  if (at == connections_.end()) return;
  if (write(at->second) && read(at->second)) return account(at->second);
  if (const std::string problem = at->second.transport->problem(); !problem.empty()) {
    log_of(LogArea::kHttp)
        .warn("HTTP connection {}: {}", at->second.transport->peer().name(), problem);
  }
  close(id);
}

bool HttpServer::read(Connection& connection) {
  using Phase = Connection::Phase;
  // The next request may have come with the last one.
  if (connection.phase == Phase::kReading && !connection.reader && !connection.input.empty())
    parse(connection);
  if (connection.phase != Phase::kReading && connection.phase != Phase::kDraining) return true;
  std::array<char, 64 * 1024> bytes;
  const Transport::Result result = connection.transport->read(bytes.data(), bytes.size());
  if (result.bytes == 0) return result.status == Transport::Status::kWait;
  events_.again(connection.id);
  if (connection.phase == Phase::kDraining) return true;
  connection.input.append(bytes.data(), result.bytes);
  parse(connection);
  return true;
}

void HttpServer::parse(Connection& connection) {
  using State = HttpReader<HttpRequest>::State;
  const std::uint64_t max_body = connection.service->max_body;
  if (!connection.reader) connection.reader = std::make_unique<HttpReader<HttpRequest>>(max_body);
  connection.keeps_alive = false;
  const State state = connection.reader->read(connection.input);
  if (connection.input.empty()) connection.input.release();
  switch (state) {
    case State::kHead:
      return;
    case State::kBody:
      if (connection.reader->message().headers.erase("expect") > 0)
        connection.output.buffer().append("HTTP/1.1 100 Continue\r\n\r\n");
      return;
    case State::kWhole:
      return hand_over(connection);
    case State::kMalformed:
      return respond(connection.id, http_failure(400, "the request is malformed"));
    case State::kHeadTooLarge:
      return respond(connection.id, http_failure(431, "more than 100 headers, or 96 KiB of them"));
    case State::kBodyTooLarge:
      return respond(
          connection.id,
          http_failure(413, fmt::format("the body is larger than max_body, {} bytes", max_body)));
  }
}

void HttpServer::hand_over(Connection& connection) {
  connection.keeps_alive = connection.reader->keeps_alive();
  connection.reader->message().peer = connection.transport->peer();
  connection.request = std::make_shared<HttpRequest>(std::move(connection.reader->message()));
  connection.reader.reset();
  enter(connection, Connection::Phase::kWorking);
  connection.service->workers.post([this, id = connection.id, service = connection.service,
                                    waiting = std::weak_ptr(connection.request)] {
    const std::shared_ptr<const HttpRequest> request = waiting.lock();
    if (!request) return;
    const auto response = std::make_shared<HttpResponse>(answer_safely(*service, *request));
    loop_.post([this, id, response](Loop& loop) {
      loop.call_at(loop.now() + response->delay_ms, [this, id, response](Loop&) {
        respond(id, std::move(*response));
        serve(id);
      });
    });
  });
}

void HttpServer::respond(ConnectionId id, HttpResponse response) {
  const auto at = connections_.find(id);
  if (at == connections_.end()) return;
  Connection& connection = at->second;
  response.headers["connection"] = connection.keeps_alive ? "keep-alive" : "close";
  response.headers["x-content-type-options"] = "nosniff";
  write_head(response, connection.output.buffer());
  if (!connection.request || connection.request->method != "HEAD") {
    connection.body = std::move(response.body);
    connection.output.borrow(nullptr, connection.body);
  }
  connection.request.reset();
  connection.reader.reset();
  enter(connection, Connection::Phase::kWriting);
  events_.again(id);
}

bool HttpServer::write(Connection& connection) {
  using Phase = Connection::Phase;
  if (connection.output.empty()) return true;
  const Transport::Status status = connection.transport->write(connection.output).status;
  if (status != Transport::Status::kMore || connection.phase != Phase::kWriting)
    return status != Transport::Status::kLost;
  connection.output.release();
  std::string().swap(connection.body);
  // A socket that is closed with something unread would take the answer with it.
  if (!connection.keeps_alive && !connection.transport->peer().tls)
    ::shutdown(connection.transport->descriptor(), SHUT_WR);
  enter(connection, connection.keeps_alive ? Phase::kReading : Phase::kDraining);
  return true;
}

void HttpServer::account(Connection& connection) {
  const HttpRequest* request =
      connection.reader ? &connection.reader->message() : connection.request.get();
  std::size_t held = connection.input.capacity() + connection.body.size();
  if (request != nullptr) {
    held += request->body.capacity() + request->target.size() +
            (request->path.size() + 3 * request->query.size()) * sizeof(std::string);
    for (const auto& [name, value] : request->headers) held += name.size() + value.size();
  }
  by_held_.erase({connection.held, connection.id});
  held_ += held - std::exchange(connection.held, held);
  if (held > 0) by_held_.emplace(held, connection.id);
  // The largest does not count, so that one large answer can always be given.
  while (!by_held_.empty() && held_ - by_held_.rbegin()->first > budget_) {
    log_of(LogArea::kHttp)
        .warn("HTTP clients hold {} MiB; the one with most is cut off", held_ >> 20);
    close(by_held_.rbegin()->second);
  }
}

void HttpServer::close(ConnectionId id) {
  const auto taken = connections_.extract(id);
  const Connection& connection = taken.mapped();
  held_ -= connection.held;
  by_held_.erase({connection.held, id});
  by_deadline_.erase({connection.deadline, id});
}

void HttpServer::close_overdue() {
  while (!by_deadline_.empty() && by_deadline_.begin()->first <= loop_.now())
    close(by_deadline_.begin()->second);
  loop_.call_at(loop_.now() + 500, [this](Loop&) { close_overdue(); });
}

}  // namespace leveret::server
