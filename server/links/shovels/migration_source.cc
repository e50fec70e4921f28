#include "server/links/shovels/migration_source.h"

#include <algorithm>
#include <iterator>

#include "server/links/transfer/ends.h"
#include "server/links/transfer/properties.h"

namespace leveret::server {
namespace {

constexpr std::chrono::milliseconds kRoomPollInterval{100};

}  // namespace

void MigrationSource::prepare(AmqpClient& client, const Url& /*uri*/) {
  has_consumed_ = false;
  expects_retries_ = true;
  provide_queue(client, context_.settings.source, [](ProvidedQueue) {});
}

void MigrationSource::update_room() {
  if (next_room_ && next_room_->is_complete) {
    room_ = next_room_->room;
    room_includes_ = next_room_includes_;
    next_room_.reset();
    ++answers_without_room_;
  }
  const LinkTime now = LinkClock::now();
  if (next_room_ || (room_includes_.messages == confirmed_.messages && now < ask_at_)) return;
  const config::ShovelSettings::End& to = context_.settings.destination;
  next_room_ = ask_destination_room(context_, config::vhost_of(to.uris.front()), *to.queue);
  next_room_includes_ = confirmed_;
  ask_at_ = now + kRoomPollInterval;
}

MigrationSource::Amount MigrationSource::room_after(const Amount& total) const {
  return {room_.messages - (total.messages - room_includes_.messages),
          room_.body_bytes - (total.body_bytes - room_includes_.body_bytes)};
}

std::int64_t MigrationSource::capacity() const {
  const Amount left = room_after(confirmed_);
  if (room_.has_alarm || left.messages <= 0 || left.body_bytes <= 0) return 0;
  return std::clamp<std::int64_t>(left.body_bytes / largest_body_, 1, left.messages);
}

// Half of the capacity, so that a window still fits when the previous one has arrived.
std::int64_t MigrationSource::wanted_window() const {
  const std::int64_t configured = context_.settings.prefetch;
  const std::int64_t most = configured == 0 ? UINT16_MAX : configured;
  return std::min<std::int64_t>(capacity() - capacity() / 2, expects_retries_ ? 1 : most);
}

bool MigrationSource::may_publish() {
  update_room();
  const Amount left = room_after(taken_);
  // The held messages can exceed a byte limit by themselves. An empty queue gets no emptier.
  const bool is_empty = room_.has_idle_consumers && room_includes_.messages == confirmed_.messages;
  const bool fits = (left.messages >= 0 && left.body_bytes >= 0) || is_empty;
  if (room_.has_alarm || (fits && capacity() > 0)) answers_without_room_ = 0;
  return fits;
}

void MigrationSource::acknowledge(AmqpClient& client) {
  flush(client);
  if (acknowledged_ != confirmed_.messages) credited_at_ = LinkClock::now();
  acknowledged_ = confirmed_.messages;
}

LinkTime MigrationSource::advance(AmqpClient& client, bool may_consume) {
  // note_oldest_confirmed() misses confirms that come out of order, and skipped redeliveries.
  if (may_consume) confirmed_ = taken_;
  update_room();
  // Messages that the destination has already need no room.
  const std::int64_t wanted = std::max<std::int64_t>(wanted_window(), expects_forwarded() ? 1 : 0);
  if (is_consuming()) {
    has_consumed_ = true;
    const bool fits = capacity() >= window_;
    const bool is_exact = may_consume && room_includes_.messages == confirmed_.messages;
    if (wanted >= 4 * window_ || (expects_retries_ && window_ > 1) ||
        (!fits && is_exact && (!expects_forwarded() || acknowledged_ != confirmed_.messages))) {
      wind_down(client);
    } else if (fits) {
      acknowledge(client);
    }
  } else if (may_consume && !has_consumer() && !client.has_requests() && wanted > 0) {
    acknowledge(client);
    window_ = wanted;
    credited_at_ = LinkClock::now();
    const config::ShovelSettings& settings = context_.settings;
    consume(client, *settings.source.queue, settings.consumer_name, settings.consumer_arguments);
  }
  return LinkClock::now() + kRoomPollInterval;
}

// A quorum queue of RabbitMQ can count a delivery that crosses basic.cancel as a return. If that
// could be a last attempt, the source first gets time to use up the window.
void MigrationSource::wind_down(AmqpClient& client) {
  const std::chrono::milliseconds patience(expects_retries_ || window_ == 1 ? 1000 : 0);
  if (taken_.messages - acknowledged_ >= window_ || LinkClock::now() >= credited_at_ + patience)
    cancel(client);
}

std::chrono::seconds MigrationSource::drain_time(std::chrono::seconds usual) const {
  if (usual.count() == 0) return std::chrono::seconds(2);
  // Giving up would return a message that the source may then drop.
  return expects_retries_ ? std::chrono::days(365) : usual;
}

std::string MigrationSource::obstacle() const {
  if (room_.has_alarm)
    return "the destination blocks publishers; check its alarms and vhost limits";
  return answers_without_room_ > 5 ? "the destination queue is full; consume from it" : "";
}

bool MigrationSource::accept(ShovelMessage& message, bool redelivered) {
  ++taken_.messages;
  taken_.body_bytes += std::ssize(message.body);
  largest_body_ = std::max<std::int64_t>(largest_body_, std::ssize(message.body));
  expects_retries_ = redelivered && find_header(message.properties, "x-delivery-count");
  return true;
}

void MigrationSource::note_skipped(const ShovelMessage& message) {
  --taken_.messages;
  taken_.body_bytes -= std::ssize(message.body);
}

void MigrationSource::note_oldest_confirmed(const ShovelMessage& message,
                                            const ShovelMessage* /*next*/) {
  answers_without_room_ = 0;
  ++confirmed_.messages;
  confirmed_.body_bytes += std::ssize(message.body);
}

}  // namespace leveret::server
