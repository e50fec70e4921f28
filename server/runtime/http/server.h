#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "server/runtime/http/codec.h"
#include "server/runtime/http/service.h"
#include "server/runtime/loop/deadline_timer.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

// Reads requests and writes responses on an event loop of its own, so that HTTP clients never delay
// a loop that handles messages. It uses at most half of the process's file descriptors, and a
// budget of memory. Beyond those limits it closes the connections that have waited longest or hold
// the most memory. docs/http-api.md has the numbers.
class HttpServer {
 public:
  // `memory`: bytes that the process may use. The budgets follow from it.
  HttpServer(const Clock& clock, std::uint64_t memory);
  // REQUIRES: the workers of all lanes have stopped.
  ~HttpServer();

  // Takes over a connection. All calls must come from one thread. The first call starts the loop.
  void accept(std::unique_ptr<Transport> transport, HttpService& service);

 private:
  // An owner's entry in a FairQueue, either waiting or holding a slot.
  struct Ticket {
    FairQueue* queue;
    std::string owner;
  };
  // One request, from its first byte to its answer.
  struct Exchange {
    // Shared with a worker. The loop does not change the request while that runs.
    std::shared_ptr<HttpReader<HttpRequest>> reader;
    bool is_complete = false;
    bool may_be_large = false;  // the request holds a slot for a large body
    std::optional<HttpCheck> check;
    std::optional<HttpTask> task;
    std::optional<Ticket> waits;   // set while the phase is kQueued
    std::optional<Ticket> upload;  // the slot, until a worker takes it over
  };
  struct Connection {
    enum class Phase : std::uint8_t { kReading, kQueued, kWorking, kWriting, kDraining };

    ConnectionId id;
    std::shared_ptr<Transport> transport;
    HttpService* service = nullptr;
    Phase phase = Phase::kReading;
    MonotonicMs deadline = 0;
    MonotonicMs written_at = 0;  // when the client last read a part of a response
    std::size_t held = 0;        // bytes that count toward budget_
    Buffer input;
    Exchange exchange;
    bool keeps_alive = false;
    bool carries_messages = false;  // the current response contains messages from a queue
    std::optional<DeadlineTimer> probe_timer;
    std::optional<MonotonicMs> probe_at;
    bool probed = false;  // the first bytes of the next answer have been sent
    OutputQueue output;
    std::string body;  // the response body, which `output` borrows
  };

  void add(const std::shared_ptr<Transport>& transport, HttpService& service);
  Connection* find(ConnectionId id);
  void serve(ConnectionId id);
  // These return false if the connection has ended.
  bool read(Connection& connection);
  bool write(Connection& connection);
  bool probe(Connection& connection);
  void parse(Connection& connection);
  // Takes the next step with a request whose head is complete.
  void advance(Connection& connection);
  void enqueue(Connection& connection, Ticket ticket);
  void start_waiting(FairQueue& queue);
  void release(const std::optional<Ticket>& slot);
  void run(Connection& connection, const Ticket& slot);
  void follow(ConnectionId id, HttpDecision decision);
  void write_start(Connection& connection, std::string_view head);
  void respond(Connection& connection, HttpResponse response);
  void end_exchange(Connection& connection);
  void enter(Connection& connection, Connection::Phase phase);
  bool make_room_for_answer(std::size_t bytes);
  void account(Connection& connection);
  void close(ConnectionId id);
  void close_overdue();

  Loops loops_;
  Loop& loop_ = loops_.control();
  // The limit for the bytes of all requests without a slot and all responses being sent. A single
  // connection may exceed it.
  const std::size_t budget_;
  FairQueue medium_bodies_, large_bodies_;
  bool has_started_ = false;  // used by the thread that calls accept()
  std::uint64_t last_id_ = 0;
  std::size_t held_ = 0;
  std::unordered_map<ConnectionId, Connection> connections_;
  std::set<std::pair<MonotonicMs, ConnectionId>> by_deadline_;
  std::set<std::pair<std::size_t, ConnectionId>> by_held_;
};

}  // namespace leveret::server
