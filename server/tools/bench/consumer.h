#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "server/tools/bench/client.h"
#include "server/tools/bench/event_loop.h"

namespace leveret::bench {

// One connection that consumes.
class Consumer final : public Endpoint {
 public:
  // A whole body, for as long as the call lasts, and whether it was delivered before.
  using OnMessage = std::function<void(std::string_view body, bool redelivered)>;

  // Without `on_message`, messages are only counted.
  Consumer(const Options& options, AckMode ack, OnMessage on_message = {});
  // Blocking; before the loop runs.
  Client& client() { return client_; }
  void consume(const std::string& queue);
  // Further messages are neither counted nor acknowledged.
  void stop_after(std::uint64_t messages) { limit_ = messages; }
  // After the last consume().
  void begin() { client_.set_nonblocking(); }

  int socket() const override { return client_.socket(); }
  void on_readable() override;
  bool write() override { return !client_.write_output(); }

  // Any thread.
  std::uint64_t received() const { return received_.load(std::memory_order_relaxed); }
  std::uint64_t redelivered() const { return redelivered_.load(std::memory_order_relaxed); }

 private:
  void on_frame(const protocol::Frame& frame);
  void on_deliver(std::string_view arguments);
  void on_header(std::string_view payload);
  void on_body(std::string_view part);
  void complete(std::string_view body);
  void acknowledge(std::uint64_t tag, bool multiple);

  Client client_;
  const AckMode ack_;
  const bool write_each_;
  const std::optional<std::uint64_t> offset_;
  const OnMessage on_message_;
  std::uint64_t limit_ = UINT64_MAX;
  Buffer body_;  // of a message in several frames
  std::uint64_t body_size_ = 0;
  std::uint64_t body_left_ = 0;
  std::uint64_t tag_ = 0;
  bool is_redelivered_ = false;
  std::uint64_t last_complete_ = 0;  // tag
  std::atomic<std::uint64_t> received_{0};
  std::atomic<std::uint64_t> redelivered_{0};
};

}  // namespace leveret::bench
