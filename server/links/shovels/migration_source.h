#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "server/links/shovels/destination_room.h"
#include "server/links/transfer/link_source.h"

namespace leveret::server {

// The source of a shovel with the URI option `migration`. It takes only as many messages as the
// destination queue can accept at once. So it pushes no message out of a full queue, and rarely has
// to return one, which would count toward the source's delivery limit.
//
// The consumer's prefetch limit is called the window. Each acknowledgement lets the source send
// another message, so acknowledgements are withheld unless a whole window fits. To change the
// window, the consumer is replaced.
class MigrationSource final : public LinkSource {
 public:
  // REQUIRES: the settings have passed ShovelRights::check() before any function is called.
  using LinkSource::LinkSource;

  void prepare(AmqpClient& client, const Url& uri) override;
  LinkTime advance(AmqpClient& client, bool may_consume) override;
  void wind_down(AmqpClient& client) override;
  bool may_publish() override;
  bool withholds_acks() const override { return has_consumer(); }
  bool is_running() const override { return has_consumed_; }
  std::string obstacle() const override;
  std::chrono::seconds drain_time(std::chrono::seconds usual) const override;

 private:
  struct Amount {
    std::int64_t messages = 0, body_bytes = 0;
  };

  bool accept(ShovelMessage& message, bool redelivered) override;
  void note_oldest_confirmed(const ShovelMessage& message, const ShovelMessage* next) override;
  void note_skipped(const ShovelMessage& message) override;
  // A duplicate would take the room of another message.
  bool remembers_unacked() const override {
    return std::min(room_.messages, room_.body_bytes) < INT64_MAX / 2;
  }
  std::uint16_t prefetch_limit() const override { return static_cast<std::uint16_t>(window_); }

  void update_room();
  // A lower bound of the room that is left when `total` has reached the destination.
  Amount room_after(const Amount& total) const;
  // How many messages can follow the confirmed ones.
  std::int64_t capacity() const;
  std::int64_t wanted_window() const;
  void acknowledge(AmqpClient& client);

  // Totals since the shovel's start.
  Amount taken_, confirmed_;
  std::int64_t acknowledged_ = 0;
  std::int64_t largest_body_ = 1;

  DestinationRoom room_;
  std::shared_ptr<const DestinationRoomAnswer> next_room_;  // null unless a question is open
  Amount room_includes_, next_room_includes_;               // confirmed_ when each was asked for
  LinkTime ask_at_;
  std::int64_t answers_without_room_ = 0;  // in a row, and since the last confirm

  // Of the current connection.
  std::int64_t window_ = 1;
  LinkTime credited_at_;  // when the source was last allowed to send more
  bool has_consumed_ = false;
  // The next message may have been returned before, and so be at its last attempt. A queue delivers
  // such messages first, and they are taken one at a time.
  bool expects_retries_ = true;
};

}  // namespace leveret::server
