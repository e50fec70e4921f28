#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "config/model/shovel_settings.h"
#include "server/links/amqp_client/amqp_client.h"
#include "server/links/shovels/ends.h"
#include "server/links/shovels/outbox.h"
#include "server/links/shovels/position.h"

namespace leveret::server {

// How far a shovel has come, through all of its connections. Any thread may read it.
struct ShovelProgress {
  std::atomic<std::uint64_t> forwarded{0};
  std::atomic<std::uint64_t> pending{0};   // taken from the source, and not confirmed
  std::atomic<std::int64_t> remaining{0};  // as ShovelSettings::delete_after
  std::atomic<bool> blocked{false};
};

// The consumer of a shovel: what it reads from, what it acknowledges, and where it continues in a
// stream. Used by one thread. The functions that take a client throw std::runtime_error.
class ShovelSource {
 public:
  // `name`: of the shovel. `settings`, `saved` and `progress` must outlive this object.
  ShovelSource(const config::ShovelSettings& settings, std::string name, SavedPosition& saved,
               ShovelProgress& progress);

  // On a new connection: declares what is missing. `is_plain_queue` is asked after that, and says
  // whether the queue is known not to be a stream.
  void prepare(AmqpClient& client, const std::function<bool()>& is_plain_queue);
  // REQUIRES: prepare() has run, and no message of an earlier connection is held.
  void subscribe(AmqpClient& client);
  // The consumer cannot start right after prepare(), so a stream may grow meanwhile.
  void note_late_start() { start_noted_at_.reset(); }
  bool is_subscribed() const { return subscribed_; }
  // Asks the source to deliver no more. is_cancelled() is true after its last delivery.
  void cancel(AmqpClient& client);
  bool is_cancelled() const { return cancelled_; }
  // Returns the message to forward. Empty: it needs no forwarding, and is acknowledged.
  std::optional<ShovelMessage> take(AmqpClient& client, AmqpClient::Event event);
  // The destination has confirmed `message`. `oldest`: the oldest message that is still held, or
  // null. `client` is null only if the message has no delivery tag.
  void confirm(AmqpClient* client, const ShovelMessage& message, bool was_oldest,
               const ShovelMessage* oldest);
  // Adds the acknowledgements that confirm() has collected to the output.
  void flush(AmqpClient& client);
  void forget_connection();
  // Whether held messages can be dropped when the connection is lost, because the source delivers
  // them again without counting that. `is_local`: it is this broker.
  bool redelivers_for_free(bool is_local) const;

  // Stores the position in a stream.
  void save();

 private:
  using Kind = StreamPosition::Kind;

  ProvidedQueue find_queue(AmqpClient& client);
  void note_start(const ProvidedQueue& queue);
  void consume(AmqpClient& client, bool at_position);
  // False: the message is older than the shovel.
  bool track_offset(ShovelMessage& message);
  void count_done();

  const config::ShovelSettings& settings_;
  const std::string name_;
  SavedPosition& saved_;
  ShovelProgress& progress_;
  const std::string configured_start_;  // x-stream-offset as text; "next" if there is none
  StreamPosition position_;
  // While this is recent, the consumer starts where the configuration says.
  std::optional<std::chrono::steady_clock::time_point> start_noted_at_;
  // Digests of messages that were confirmed after their source connection was lost. Each entry
  // stands for one copy in the destination, and lets one redelivery be acknowledged unforwarded.
  std::multiset<std::string> forwarded_early_;

  // Of the current connection.
  std::string queue_;
  std::string consumer_tag_;  // empty once cancel() has sent it
  bool subscribed_ = false;
  bool cancelled_ = false;
  bool tracks_offsets_ = false;
  std::optional<StreamPosition> requested_;  // what the consumer was asked to start at
  std::int64_t last_offset_ = -1;
  std::uint64_t ack_up_to_ = 0;
};

}  // namespace leveret::server
