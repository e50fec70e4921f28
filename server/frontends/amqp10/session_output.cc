#include "server/frontends/amqp10/session_output.h"

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>

#include "protocol/big_endian.h"
#include "server/frontends/amqp10/session.h"

namespace leveret::server::amqp10 {
namespace {

constexpr std::uint64_t kWaitingRepliesBytesMax = std::uint64_t{16} << 20;

bool may_borrow_piece(const OutgoingDelivery& delivery, std::string_view bytes) {
  if (bytes.size() < OutputQueue::kBorrowFrom || delivery.owner == nullptr) return false;
  const auto lies_in = [bytes](std::string_view part) {
    return std::less_equal()(part.data(), bytes.data()) &&
           std::less()(bytes.data(), part.data() + part.size());
  };
  const queue::Message& owner = **delivery.owner;
  return lies_in(owner.body()) || lies_in(owner.after_body()) || lies_in(owner.before_body());
}

void append_payload(OutputQueue& output, const OutgoingDelivery& delivery, std::size_t from,
                    std::size_t size) {
  for (const std::string_view piece : delivery.pieces) {
    const std::size_t skipped = std::min(from, piece.size());
    const std::string_view part = piece.substr(skipped, size);
    from -= skipped;
    size -= part.size();
    if (may_borrow_piece(delivery, part)) {
      output.borrow(*delivery.owner, part);
    } else {
      output.buffer().append(part);
    }
  }
}

}  // namespace

void SessionOutput::send(OutgoingLink& link, const OutgoingDelivery& delivery) {
  if (!link.is_attached() || session_.connection().phase() != ConnectionPhase::kOpen) [[unlikely]] {
    pause_consumer(link);
    if (delivery.auto_acked == nullptr) return link.on_unsent(delivery.tag);
    return give_back(session_.connection().loop(), {*delivery.auto_acked});
  }
  // Every delivery uses a tag, so that ids and tags advance together.
  if (delivery.tag == 0) session_.consumers().next_tag();
  // A detach would lose a settled delivery that waits, so it ends the holds before it.
  if (delivery.settled && window_ > 0 && !waiting_.empty()) {
    for (Waiting& entry : waiting_) entry.delivery.is_held = false;
    send_waiting();
  }
  std::size_t sent_bytes = 0;
  if (!waiting_.empty() || !write_frames(link, delivery, &sent_bytes))
    keep(link, delivery, sent_bytes);
  if (!has_room()) pause_consumer(link);
}

bool SessionOutput::write_frames(const OutgoingLink& link, const OutgoingDelivery& delivery,
                                 std::size_t* sent_bytes) {
  if (window_ == 0 || delivery.is_held) return false;
  Amqp10Connection& connection = session_.connection();
  OutputQueue& output = connection.output();
  const std::size_t size_before = output.size();
  const std::size_t room = connection.agreement().outgoing_frame_max - wire::kTransferOverheadMax;
  std::size_t total = 0;
  for (const std::string_view piece : delivery.pieces) total += piece.size();

  // Deliveries do not interleave, so one that has begun is the latest.
  if (*sent_bytes == 0) number(delivery);
  const auto id = static_cast<std::uint32_t>(next_delivery_id_ - 1);
  std::array<char, sizeof id> tag{};
  protocol::store_u32(tag.data(), id);
  wire::Transfer transfer{link.handle(), id, std::string_view(tag.data(), tag.size()),
                          /*message_format=*/0, delivery.settled};
  do {
    const std::size_t size = std::min(room, total - *sent_bytes);
    transfer.more = *sent_bytes + size < total;
    wire::write_frame(output.buffer(), session_.channel(), transfer, size);
    append_payload(output, delivery, *sent_bytes, size);
    *sent_bytes += size;
    ++next_transfer_id_;
    --window_;
  } while (transfer.more && window_ > 0);

  if (!transfer.more && delivery.auto_acked != nullptr) {
    connection.unsent().add(std::move(*delivery.auto_acked));
  } else if (!transfer.more && !link.reply_name().empty()) {
    connection.unsent().add_reply();
  }
  if (link.consumer() != nullptr) {
    connection.note_delivery(size_before);
  } else {
    connection.note_reply(size_before);
  }
  return !transfer.more;
}

// Ids and tags.

void SessionOutput::number(const OutgoingDelivery& delivery) {
  const std::uint64_t id = next_delivery_id_++;
  if (delivery.settled || delivery.tag == 0) return;
  if (!runs_.empty() && delivery.tag - runs_.back().tag == id - runs_.back().id) return;
  runs_.push_back({id, delivery.tag});
  const auto oldest = session_.consumers().unacked().find_oldest([](const auto&) { return true; });
  if (!oldest || !session_.overdue().empty() || !session_.consumers().deferred().empty()) return;
  const auto later = std::ranges::upper_bound(runs_, oldest->tag, {}, &Run::tag);
  if (later != runs_.begin()) runs_.erase(runs_.begin(), std::prev(later));
}

std::optional<std::pair<std::uint64_t, std::uint64_t>> SessionOutput::tags_of(
    std::uint32_t first, std::uint32_t last) const {
  if (runs_.empty()) return std::nullopt;
  // Ids are serial numbers, so `first` is the one nearest to the next id.
  const auto next = static_cast<std::int64_t>(next_delivery_id_);
  const std::int64_t start =
      next + static_cast<std::int32_t>(first - static_cast<std::uint32_t>(next));
  const std::int64_t from = std::max(start, static_cast<std::int64_t>(runs_.front().id));
  const std::int64_t to = std::min(start + (last - first), next - 1);
  if (from > to) return std::nullopt;
  const auto tag_of = [this](std::uint64_t id) {
    const Run& run = *std::prev(std::ranges::upper_bound(runs_, id, {}, &Run::id));
    return run.tag + (id - run.id);
  };
  return std::pair(tag_of(static_cast<std::uint64_t>(from)),
                   tag_of(static_cast<std::uint64_t>(to)));
}

// Waiting.

void SessionOutput::keep(OutgoingLink& link, const OutgoingDelivery& delivery,
                         std::size_t sent_bytes) {
  Waiting& entry = waiting_.emplace_back();
  entry.link = &link;
  entry.sent_bytes = sent_bytes;
  entry.is_reply = link.consumer() == nullptr;
  for (const std::string_view piece : delivery.pieces) {
    if (!may_borrow_piece(delivery, piece)) entry.copied.append(piece);
  }
  std::string_view copies = entry.copied;
  for (const std::string_view piece : delivery.pieces) {
    if (may_borrow_piece(delivery, piece)) {
      entry.owner = *delivery.owner;
      entry.pieces.push_back(piece);
    } else {
      entry.pieces.push_back(copies.substr(0, piece.size()));
      copies.remove_prefix(piece.size());
    }
  }
  entry.delivery = {entry.pieces, entry.owner ? &entry.owner : nullptr, delivery.tag,
                    delivery.settled, delivery.is_held};
  if (delivery.auto_acked != nullptr) {
    entry.auto_acked = std::move(*delivery.auto_acked);
    entry.delivery.auto_acked = &entry.auto_acked;
  }
  count(entry);
}

void SessionOutput::send_flow(OutgoingLink& link, const wire::Flow& flow) {
  const auto is_own = [&link](const Waiting& entry) { return entry.link == &link; };
  if (std::none_of(waiting_.rbegin(), waiting_.rend(), is_own)) return session_.write_flow(flow);
  Waiting& entry = waiting_.emplace_back();
  entry.link = &link;
  entry.is_reply = true;
  wire::Writer(entry.copied).value(flow.properties);
  entry.flow = flow;
  entry.flow->properties = wire::Value::of(entry.copied);
  count(entry);
}

void SessionOutput::count(Waiting& entry) {
  const queue::MessageRef& kept = entry.owner ? entry.owner : entry.auto_acked.entry.message;
  entry.memory = sizeof entry + entry.copied.size() + (kept ? kept->footprint() : 0);
  memory_.set(memory_.bytes() + entry.memory);
  if (!entry.is_reply) return;
  // The first entry does not count, because one large message must be able to pass a small window.
  const Waiting& front = waiting_.front();
  reply_bytes_ += entry.memory;
  if (reply_bytes_ - (front.is_reply ? front.memory : 0) <= kWaitingRepliesBytesMax) return;
  session_.fail({condition::kResourceLimitExceeded,
                 "too many replies are waiting for the client to open its session window"});
}

void SessionOutput::uncount(const Waiting& entry) {
  memory_.set(memory_.bytes() - entry.memory);
  if (entry.is_reply) reply_bytes_ -= entry.memory;
}

void SessionOutput::update_window(const wire::Flow& flow) {
  const std::uint32_t unseen = next_transfer_id_ - flow.next_incoming_id.value_or(0);
  if (flow.next_incoming_id && unseen > INT32_MAX) {
    return session_.fail({condition::kWindowViolation,
                          "next-incoming-id is ahead of the transfers that the broker has sent"});
  }
  window_ = flow.incoming_window - std::min(unseen, flow.incoming_window);
  send_waiting();
}

void SessionOutput::release(std::uint64_t tag) {
  const auto at =
      std::ranges::find(waiting_, tag, [](const Waiting& it) { return it.delivery.tag; });
  if (at != waiting_.end()) at->delivery.is_held = false;
  send_waiting();
  resume_consumers();
}

void SessionOutput::send_waiting() {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    Waiting& entry = waiting_.front();
    if (entry.flow) {
      session_.write_flow(*entry.flow);
    } else if (!write_frames(*entry.link, entry.delivery, &entry.sent_bytes)) {
      return;
    }
    uncount(entry);
  }
}

void SessionOutput::drop_waiting(OutgoingLink& link) {
  std::vector<std::uint64_t> unsent;
  std::vector<AutoAcked> settled;
  waiting_.remove_if([&](const Waiting& entry) {
    if (entry.link != &link) return false;
    uncount(entry);
    if (entry.delivery.auto_acked != nullptr) {
      settled.push_back(entry.auto_acked);
    } else if (!entry.flow) {
      unsent.push_back(entry.delivery.tag);
    }
    return true;
  });
  // Only now, because a queue may deliver these messages to another link of this session at once.
  for (const std::uint64_t tag : unsent) link.on_unsent(tag);
  give_back(session_.connection().loop(), std::move(settled));
}

void SessionOutput::pause_consumer(const OutgoingLink& link) {
  ClientConsumers& consumers = session_.consumers();
  const ClientConsumer* consumer = link.consumer();
  if (consumer == nullptr || std::ranges::find(paused_, consumer->key) != paused_.end()) return;
  if (paused_.size() >= consumers.all().size())
    std::erase_if(paused_, [&](ConsumerKey key) { return consumers.find(key) == nullptr; });
  paused_.push_back(consumer->key);
  consumers.set_paused(*consumer, true);
}

void SessionOutput::resume_consumers() {
  // A consumer that fills the window again goes to the end, so that all get their turn.
  for (std::size_t left = paused_.size(); left > 0 && has_room() && !paused_.empty(); --left) {
    const ClientConsumer* consumer = session_.consumers().find(paused_.front());
    paused_.erase(paused_.begin());
    if (consumer != nullptr) session_.consumers().set_paused(*consumer, false);
  }
}

}  // namespace leveret::server::amqp10
