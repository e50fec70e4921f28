#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "protocol/base/url.h"
#include "server/links/amqp_client/amqp_client.h"

namespace leveret::server {

// The connection of one end of a shovel. It connects again after a failure, with a growing delay.
// Connecting runs on a thread of its own, so the other end keeps its heartbeats meanwhile. Used by
// one thread.
class ShovelLink {
 public:
  // Runs on the connecting thread, and returns soon after `give_up` is set. Throws on failure.
  using Open = std::function<AmqpClient(const Url&, const std::atomic<bool>& give_up)>;

  // `name`: "source" or "destination", for problem(). `uris` must outlive this object.
  ShovelLink(const char* name, const std::vector<Url>& uris, std::chrono::milliseconds first_delay,
             Open open);
  ShovelLink(const ShovelLink&) = delete;
  ShovelLink& operator=(const ShovelLink&) = delete;
  ~ShovelLink() { close(); }

  // Starts an attempt that is due, or takes its result. Never waits. True: it has just connected.
  bool connect();
  // Closes the connection. The next attempt starts after the delay, with the next URI.
  void fail(const std::string& why);
  // Ends the connection or the attempt. Waits at most `time` for each answer of the broker.
  void close(std::chrono::milliseconds time = std::chrono::seconds(1));
  // The end does its job: clears problem() and resets the delay.
  void note_working();
  // Clears problem() and keeps the delay, so an end that fails right after connecting slows down.
  void clear_problem() { problem_.clear(); }

  // Null while there is no connection.
  AmqpClient* client() { return client_ ? &*client_ : nullptr; }
  const ClientStream* stream() { return client_ ? &client_->stream() : nullptr; }
  bool is_connecting() const { return attempt_.valid(); }
  // The URI in use, or the next one to try.
  const Url& uri() const { return uris_[current_]; }
  // The last failure, or empty.
  const std::string& problem() const { return problem_; }

 private:
  struct Attempt {
    std::optional<AmqpClient> client;
    std::size_t uri = 0;
    std::string problem;
  };

  Attempt try_uris(std::size_t first) const;
  std::string describe(const Url& uri, const std::string& why) const;
  void back_off();

  const char* const name_;
  const std::vector<Url>& uris_;
  const std::chrono::milliseconds first_delay_;
  const Open open_;
  std::optional<AmqpClient> client_;
  std::size_t current_ = 0;
  std::string problem_;
  std::chrono::milliseconds delay_;
  std::chrono::steady_clock::time_point retry_at_, connected_at_;
  std::atomic<bool> give_up_{false};
  std::future<Attempt> attempt_;
  std::thread thread_;
};

}  // namespace leveret::server
