#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>

#include "server/http/codec.h"
#include "server/loop/loop.h"
#include "server/loop/socket_events.h"
#include "server/loop/workers.h"
#include "server/net/transport.h"

namespace leveret::server {

// What answers on some ports. Each has workers of its own, so that a flood on one leaves the others
// in reach.
struct HttpService {
  // Runs on a worker, and may block. What it throws is answered with 500.
  std::function<HttpResponse(const HttpRequest&)> answer;
  std::uint64_t max_body = 0;
  std::int64_t timeout_ms = 0;  // for a whole request to come, and for a whole answer to be taken
  Workers workers;
};

// Reads requests and writes answers on a loop of its own, so that no HTTP client, however slow or
// numerous, takes time from a loop with messages. It keeps to half of the process's descriptors,
// and to a budget of memory, by closing the connections that have waited longest or hold most.
class HttpServer {
 public:
  // `budget`: bytes of all requests and answers under way; one alone may have more.
  HttpServer(const Clock& clock, std::size_t budget);
  // REQUIRES: the workers of the services have stopped.
  ~HttpServer();

  // Always from the same thread. The first call starts the loop.
  void accept(std::unique_ptr<Transport> transport, HttpService& service);

 private:
  struct Connection {
    enum class Phase : std::uint8_t { kReading, kWorking, kWriting, kDraining };

    ConnectionId id;
    std::shared_ptr<Transport> transport;
    HttpService* service = nullptr;
    Phase phase = Phase::kReading;
    MonotonicMs deadline = 0;
    std::size_t held = 0;  // of the budget
    Buffer input;
    std::unique_ptr<HttpReader<HttpRequest>> reader;
    std::shared_ptr<const HttpRequest> request;  // that a worker is to answer
    bool keeps_alive = false;
    OutputQueue output;
    std::string body;  // that `output` borrows
  };

  void add(const std::shared_ptr<Transport>& transport, HttpService& service);
  void serve(ConnectionId id);
  // These return false if the connection is over.
  bool read(Connection& connection);
  bool write(Connection& connection);
  void parse(Connection& connection);
  void hand_over(Connection& connection);
  void respond(ConnectionId id, HttpResponse response);
  void enter(Connection& connection, Connection::Phase phase);
  void account(Connection& connection);
  void close(ConnectionId id);
  void close_overdue();

  Loops loops_;
  Loop& loop_ = loops_.control();
  SocketEvents events_;
  const std::size_t budget_;
  std::thread thread_;  // runs loop_
  std::uint64_t last_id_ = 0;
  std::size_t held_ = 0;
  std::unordered_map<ConnectionId, Connection> connections_;
  std::set<std::pair<MonotonicMs, ConnectionId>> by_deadline_;
  std::set<std::pair<std::size_t, ConnectionId>> by_held_;
};

}  // namespace leveret::server
