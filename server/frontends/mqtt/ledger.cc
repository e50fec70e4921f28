#include "server/frontends/mqtt/ledger.h"

#include <array>
#include <utility>

#include "protocol/big_endian.h"
#include "server/frontends/mqtt/message_mapping.h"

namespace leveret::server::mqtt {
namespace {

// A marker of a sent message has this exchange name. Its body is the packet id in two bytes and the
// seq in eight, both big-endian. This format is stored.
constexpr std::string_view kSentMarker = "amq.mqtt.sent";
constexpr std::size_t kSentMarkerBytes = 10;
// The exchange name of a note.
constexpr std::string_view kNoteMarker = "amq.mqtt.note";

Ledger::Restored read_marker(MessageSeq marker, const queue::Message& message) {
  const std::string_view body = message.body();
  if (message.exchange() != kSentMarker || body.size() != kSentMarkerBytes) {
    const Envelope envelope = envelope_of(message);
    return {marker, envelope.packet_id, {}, envelope.retain};
  }
  return {marker, protocol::load_u16(body.data()), MessageSeq(protocol::load_u64(body.data() + 2))};
}

}  // namespace

Ledger::Ledger(SocketConnection& connection, const QueueId& queue)
    : connection_(connection), id_(queue) {
  if (stored()) consumer_ = stored().consume(connection.id(), this);
}

bool Ledger::continue_loading() {
  for (const Restored& large : std::exchange(large_, {})) {
    // The queue delivers the replacement, which is then restored like any other marker.
    if (shrink(large.marker, large.packet_id, large.must_retain) == large.marker)
      restored_.push_back(large);
  }
  return !stored() || (stored().counts().ready == 0 && large_.empty());
}

Receiver::Taken Ledger::deliver(const queue::Effect& delivery) {
  held_.insert(delivery.seq);
  if (is_loading_ && delivery.message->exchange() == kNoteMarker) {
    notes_.push_back({delivery.seq, delivery.message});
  } else if (is_loading_) {
    const queue::Message& marker = *delivery.message;
    (is_large(marker) ? large_ : restored_).push_back(read_marker(delivery.seq, marker));
  }
  if (!removed_early_.empty()) connection_.touch_output();
  return Taken::kYes;
}

std::vector<Ledger::Restored> Ledger::take_restored() {
  is_loading_ = false;
  const std::vector<Restored> all = std::exchange(restored_, {});
  std::vector<Restored> current;
  std::set<std::pair<bool, std::uint16_t>> seen;
  for (auto at = all.rbegin(); at != all.rend(); ++at) {
    if (at->packet_id != 0 && seen.emplace(at->sent == MessageSeq(), at->packet_id).second) {
      current.push_back(*at);
    } else {
      remove(at->marker);
    }
  }
  return {current.rbegin(), current.rend()};
}

MessageSeq Ledger::last_marker() const {
  return stored() ? stored().last_seq() : MessageSeq();
}

MessageSeq Ledger::add(const queue::MessageRef& marker) {
  return stored() && stored().append(marker) ? last_marker() : MessageSeq();
}

MessageSeq Ledger::add_sent(std::uint16_t packet_id, MessageSeq message) {
  std::array<char, kSentMarkerBytes> body{};
  protocol::store_u16(body.data(), packet_id);
  protocol::store_u64(body.data() + 2, message.value);
  return add(queue::Message::create(
      {kSentMarker, "", std::string_view("\0\0", 2), body.size(), /*persistent=*/true},
      {body.data(), body.size()}));
}

MessageSeq Ledger::add_note(std::string_view kind, std::string_view fields) {
  return add(queue::Message::create(
      {kNoteMarker, kind, std::string_view("\0\0", 2), fields.size(), /*persistent=*/true},
      fields));
}

bool Ledger::is_large(const queue::Message& message) {
  constexpr std::size_t kMarkerBytesMax = 1024;
  return message.image_size() > kMarkerBytesMax;
}

MessageSeq Ledger::shrink(MessageSeq marker, std::uint16_t packet_id, bool must_retain) {
  wire::Publish publish;
  publish.qos = 2;
  publish.id = packet_id;
  publish.retain = must_retain;
  Provenance provenance;
  provenance.with_packet_id = true;
  std::string scratch;
  const std::string_view properties =
      to_amqp_properties(publish, TopicStyle(), provenance, &scratch);
  // A crash between these two steps leaves both markers, and take_restored() removes one.
  const MessageSeq small =
      add(queue::Message::create({"", "", properties, 0, /*persistent=*/true}));
  if (small == MessageSeq()) return marker;
  remove(marker);
  return small;
}

void Ledger::settle(SettleKind kind, const std::vector<MessageSeq>& markers) const {
  if (stored()) stored().settle(kind, markers);
}

void Ledger::remove(MessageSeq marker) {
  if (marker == MessageSeq()) return;
  if (held_.erase(marker) > 0) return settle(SettleKind::kAck, {marker});
  removed_early_.insert(marker);
}

void Ledger::when_stored(std::function<void()> then) {
  if (!removed_early_.empty()) return waiting_.push_back(std::move(then));
  when_session_stored(connection_, std::move(then));
}

void Ledger::flush() {
  // The queue delivers in order.
  while (!removed_early_.empty() && held_.contains(*removed_early_.begin()))
    remove(removed_early_.extract(removed_early_.begin()).value());
  if (!removed_early_.empty()) return;
  for (auto& then : std::exchange(waiting_, {})) when_stored(std::move(then));
}

void Ledger::release() {
  if (stored()) stored().cancel(consumer_);
  settle(SettleKind::kInterrupted, {held_.begin(), held_.end()});
  held_.clear();
}

}  // namespace leveret::server::mqtt
