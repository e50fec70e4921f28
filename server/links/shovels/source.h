#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "server/links/shovels/position.h"
#include "server/links/transfer/ends.h"
#include "server/links/transfer/link_source.h"

namespace leveret::server {

// The source of a shovel: what it reads from, and where it continues in a stream.
class ShovelSource final : public LinkSource {
 public:
  // All arguments must outlive this object.
  ShovelSource(const LinkContext& context, SavedPosition& saved, ShovelProgress& progress);

  void prepare(AmqpClient& client, const Url& uri) override;
  LinkTime advance(AmqpClient& client, bool may_consume) override;
  void note_late_start() override { start_noted_at_.reset(); }
  bool redelivers_for_free() const override;
  void save() override;
  void note_end(std::size_t dropped) override;
  void wind_down(AmqpClient& client) override;
  std::chrono::seconds drain_time(std::chrono::seconds usual) const override;

 private:
  using Kind = StreamPosition::Kind;
  enum class QueueType : std::uint8_t { kNotYetKnown, kPlain, kMaybeStream };

  bool accept(ShovelMessage& message, bool redelivered) override;
  bool comes_again(const ShovelMessage& message) const override {
    return (settings_.source.queue || is_local_) && message.offset < 0;
  }
  void note_oldest_confirmed(const ShovelMessage& message, const ShovelMessage* next) override;

  // Another broker will delete the queue with the connection.
  bool must_empty_queue() const;
  void bind_own_queue(AmqpClient& client);
  void count_ready(AmqpClient& client, const OnQueueProvided& then);
  void find_queue(AmqpClient& client, const OnQueueProvided& then);
  void ask_queue_type(const std::string& vhost);
  void note_start(const ProvidedQueue& queue);
  void subscribe(AmqpClient& client);
  void count_and_consume(AmqpClient& client, bool at_position);
  void consume_from(AmqpClient& client, bool at_position);

  const config::ShovelSettings& settings_;
  SavedPosition& saved_;
  const std::string configured_start_;  // x-stream-offset as text; "next" if there is none
  StreamPosition position_;
  // While this is recent, the consumer starts where the configuration says.
  std::optional<std::chrono::steady_clock::time_point> start_noted_at_;

  // Of the current connection.
  bool is_local_ = false;
  std::string queue_;
  ProvidedQueue provided_;
  std::shared_ptr<std::atomic<QueueType>> queue_type_;  // an answer that advance() has yet to use
  bool tracks_offsets_ = false;
  LinkTime count_at_;  // when the queue of a src-exchange may be counted again
  std::optional<StreamPosition> requested_;  // what the consumer was asked to start at
  std::int64_t last_offset_ = -1;
};

}  // namespace leveret::server
