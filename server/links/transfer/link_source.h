#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/links/transfer/link_context.h"
#include "server/links/transfer/outbox.h"

namespace leveret::server {

// How far a link has come, through all of its connections. Any thread may read it.
struct ShovelProgress {
  std::atomic<std::uint64_t> forwarded{0};
  std::atomic<std::uint64_t> pending{0};   // taken from the source, and not confirmed
  std::atomic<std::int64_t> remaining{0};  // as ShovelSettings::delete_after
  std::atomic<bool> blocked{false};
  std::atomic<bool> created_source{false};  // src-queue was missing
  // The source is a queue that another broker deletes with the connection.
  std::atomic<bool> has_remote_queue{false};
  std::atomic<std::uint64_t> remote_ready{0};  // in that queue, about a second ago
};

// The consumer of a link, and its acknowledgements. A subclass decides what to declare, when to
// consume and what to forward. Used on the link's loop. Functions that take a client make requests
// and never wait. They may throw std::runtime_error, which fails the connection.
class LinkSource {
 public:
  // Both arguments must outlive this object.
  LinkSource(const LinkContext& context, ShovelProgress& progress)
      : context_(context), progress_(progress) {}
  virtual ~LinkSource() = default;

  // The first call on each connection. It resets what belongs to the previous one.
  virtual void prepare(AmqpClient& client, const Url& uri) = 0;
  // Called in each step. Returns when the next call is due. `may_consume`: the destination is open
  // and has confirmed every message that is not too large for it.
  virtual LinkTime advance(AmqpClient& client, bool may_consume) = 0;
  virtual bool is_running() const { return consumer_ > ConsumerState::kStarting; }
  // A failure that leaves the connection open, or empty.
  virtual std::string problem() const { return ""; }
  // The connection has failed. True: the source has found a way around that failure.
  virtual bool learn_from(const std::string& /*failure*/) { return false; }
  // The consumer cannot start right after prepare().
  virtual void note_late_start() {}
  // Whether held messages can be dropped when the connection is lost, because the source delivers
  // them again without counting that.
  virtual bool redelivers_for_free() const { return false; }
  // Stores what has to survive a restart. Called once a second, and at the end.
  virtual void save() {}
  // While this is true, flush() is not called, so the prefetch limit stops the deliveries.
  virtual bool withholds_acks() const { return false; }
  // Called in each step that moves messages. While it is false, the held messages wait.
  virtual bool may_publish() { return true; }
  // Why the source is waiting for the destination, or empty.
  virtual std::string obstacle() const { return ""; }
  // Called in place of advance() while the link stops. It has to cancel() the consumer soon.
  virtual void wind_down(AmqpClient& client) { cancel(client); }
  // How long a link that stops goes on forwarding. `usual` is 0 for a deletion or a shutdown.
  virtual std::chrono::seconds drain_time(std::chrono::seconds usual) const { return usual; }
  // The last requests before a close at which every delivery has been acknowledged.
  virtual void finish(AmqpClient& /*client*/) {}
  // The connection is lost or about to close, and the link gives up so many held messages.
  virtual void note_end(std::size_t /*dropped*/) {}

  // False: no delivery can arrive.
  bool has_consumer() const { return consumer_ != ConsumerState::kNone; }
  // Cancels the consumer if it is_consuming().
  void cancel(AmqpClient& client);
  // So many messages stay unacked for a long time. When they take half of the prefetch limit, a new
  // consumer replaces the present one. REQUIRES: the source is not a stream.
  void keep_prefetch_free(AmqpClient& client, std::size_t stuck);
  // Completes `message`, which has the content of the delivery. False: it needs no forwarding, and
  // is acknowledged.
  bool take(AmqpClient& client, const protocol::BasicDeliver& delivery, ShovelMessage& message);
  // The destination has confirmed `message`. `oldest`: the oldest message that is still held, or
  // null. `client` is null only if the message has no delivery tag.
  void confirm(AmqpClient* client, const ShovelMessage& message, bool was_oldest,
               const ShovelMessage* oldest);
  // Adds the acknowledgements that confirm() has collected to the output.
  void flush(AmqpClient& client);
  void forget_connection();

 protected:
  bool is_consuming() const { return consumer_ == ConsumerState::kActive; }
  // The source is expected to deliver messages again that the destination has already.
  bool expects_forwarded() const { return !forwarded_early_.empty(); }
  // `tag`: empty lets the broker choose one. `arguments`: the entries of a table.
  void consume(AmqpClient& client, const std::string& queue, const std::string& tag,
               std::string arguments, const AmqpClient::OnRefusal& on_refusal = {});

  const LinkContext& context_;
  ShovelProgress& progress_;

 private:
  enum class ConsumerState : std::uint8_t { kNone, kStarting, kActive, kCancelling };

  // May change a delivery. False: it is not forwarded.
  virtual bool accept(ShovelMessage& message, bool redelivered) = 0;
  // Whether the next connection gets this message again although the destination has it.
  virtual bool comes_again(const ShovelMessage& /*message*/) const { return true; }
  // The destination has confirmed the oldest message. `next`: the oldest one now, or null.
  virtual void note_oldest_confirmed(const ShovelMessage& /*message*/,
                                     const ShovelMessage* /*next*/) {}
  // An accepted message is not forwarded after all, because the destination has it.
  virtual void note_skipped(const ShovelMessage& /*message*/) {}
  // Whether to recognise confirmed messages whose ack was not sent yet, after a lost connection. It
  // costs a digest for each message.
  virtual bool remembers_unacked() const { return false; }
  virtual std::uint16_t prefetch_limit() const { return context_.settings.prefetch; }
  void count_done();

  // Digests of messages that were confirmed after their source connection was lost. Each entry
  // stands for one copy in the destination, and lets one redelivery be acknowledged unforwarded.
  std::multiset<std::string> forwarded_early_;

  // Of the current connection.
  ConsumerState consumer_ = ConsumerState::kNone;
  std::string consumer_tag_;
  std::string consumed_queue_, consumer_arguments_;
  std::size_t consumer_prefetch_ = 0;
  std::size_t stuck_before_ = 0;  // of earlier consumers
  std::uint64_t ack_up_to_ = 0;
  std::vector<std::string> unacked_digests_;  // of the messages up to that tag
};

}  // namespace leveret::server
