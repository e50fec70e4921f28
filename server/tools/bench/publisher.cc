#include "server/tools/bench/publisher.h"

#include <algorithm>
#include <bit>
#include <poll.h>

#include "protocol/frame_encoder.h"
#include "protocol/properties.h"
#include "server/tools/bench/body.h"
#include "server/tools/bench/now.h"

namespace leveret::bench {
namespace {

// Messages in one write: enough to fill a large read of the broker.
constexpr std::size_t kWriteBytes = 64 * 1024;
// One connection does not keep others waiting for longer.
constexpr int kWritesMax = 4;
constexpr int kPublisherNapMs = 50;

// The only thread that changes it.
void add(std::atomic<std::uint64_t>* counter, std::uint64_t n) {
  counter->store(counter->load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
}

}  // namespace

Publisher::Publisher(const Options& options, const Settings& settings)
    : client_(options), settings_(settings) {
  if (settings_.window > 0) {
    client_.call<protocol::ConfirmSelect, protocol::ConfirmSelectOk>({});
    // Twice the window: brokers may confirm out of order.
    times_.resize(std::bit_ceil(2 * settings_.window));
  }
  build_batch(options.write_each ? 0 : kWriteBytes);
  client_.set_nonblocking();
}

void Publisher::build_batch(std::size_t write_bytes) {
  using namespace protocol;
  constexpr std::uint8_t kPersistent = 2;
  BasicProperties properties;
  if (settings_.persistent) properties.delivery_mode = kPersistent;
  const std::string body = make_body(settings_.size);
  if (settings_.size >= kNumberedBytesMin) noise_hash_ = noise_hash(body);
  Buffer one;
  BasicPublish method;
  method.exchange = settings_.exchange;
  method.routing_key = settings_.routing_key;
  write_method(one, Client::kChannel, method);
  write_content_header(one, Client::kChannel, settings_.size, encode_properties(properties));
  body_at_ = one.size() + kFrameHeaderBytes;
  write_body(one, Client::kChannel, body, Client::kFrameMax);
  message_bytes_ = one.size();
  batch_count_ = std::max<std::uint64_t>(write_bytes / message_bytes_, 1);
  if (settings_.window > 0) batch_count_ = std::min(batch_count_, settings_.window);
  batch_.reserve(batch_count_ * message_bytes_);
  for (std::uint64_t i = 0; i < batch_count_; ++i) batch_ += one.view();
}

std::uint64_t Publisher::allowed() const {
  const std::uint64_t sent = this->sent();
  std::uint64_t n = settings_.limit - std::min(settings_.limit, sent);
  if (settings_.window > 0) {
    n = std::min(n, settings_.window - (sent - confirmed()));
    n = std::min(n, times_.size() - (sent + 1 - oldest_.load(std::memory_order_relaxed)));
  }
  return std::min(n, batch_count_);
}

void Publisher::put_u64(std::size_t message, std::size_t body_offset, std::uint64_t value) {
  constexpr std::size_t kFrameBody = Client::kFrameMax - protocol::kFrameOverhead;
  char* const at = batch_.data() + message * message_bytes_ + body_at_;
  for (int shift = 56; shift >= 0; shift -= 8, ++body_offset) {
    at[body_offset + body_offset / kFrameBody * protocol::kFrameOverhead] =
        static_cast<char>(value >> shift);
  }
}

void Publisher::stamp(std::uint64_t count, std::uint64_t time) {
  const std::uint64_t sent = this->sent();
  for (std::uint64_t i = 0; i < count; ++i) {
    if (settings_.window > 0) times_[(sent + 1 + i) & (times_.size() - 1)] = time;
    if (settings_.stamp == Stamp::kTime) put_u64(i, 0, time);
    if (settings_.stamp != Stamp::kNumber) continue;
    const std::uint64_t number = settings_.first + sent + i;
    put_u64(i, 0, number);
    put_u64(i, 8, body_checksum(number, noise_hash_));
    if (settings_.size >= 24) put_u64(i, settings_.size - 8, number);
  }
  pending_ = std::string_view(batch_).substr(0, count * message_bytes_);
  add(&sent_, count);
}

bool Publisher::write() {
  for (int i = 0; i < kWritesMax; ++i) {
    if (pending_.empty()) {
      const std::uint64_t count = allowed();
      if (count == 0) return false;
      const bool timed = settings_.window > 0 || settings_.stamp == Stamp::kTime;
      stamp(count, timed ? now_ns() : 0);
    }
    const std::size_t taken = client_.write_some(pending_);
    if (taken == 0) return true;
    pending_.remove_prefix(taken);
  }
  return true;
}

void Publisher::publish(std::uint64_t time_ns, const std::atomic<bool>& stop) {
  stamp(1, time_ns);
  constexpr std::size_t kWhenSentAt = 8;
  if (settings_.size >= 2 * kWhenSentAt) put_u64(0, kWhenSentAt, now_ns());
  while (!pending_.empty() && !stop) {
    const std::size_t taken = client_.write_some(pending_);
    pending_.remove_prefix(taken);
    if (taken > 0) continue;
    pollfd wait{socket(), POLLOUT, 0};
    ::poll(&wait, 1, kPublisherNapMs);
  }
}

void Publisher::on_readable() {
  if (!client_.read()) return;
  client_.for_each_frame([this](const protocol::Frame& frame) {
    const std::uint32_t method = method_of(frame);
    if (method == kMethod<protocol::BasicAck>) on_confirm(frame.payload.substr(4), true);
    if (method == kMethod<protocol::BasicNack>) on_confirm(frame.payload.substr(4), false);
  });
}

void Publisher::on_confirm(std::string_view arguments, bool accepted) {
  protocol::WireReader in(arguments);
  const std::uint64_t tag = in.longlong_uint();
  const bool multiple = (in.octet() & 1) != 0;
  const std::uint64_t now = now_ns();
  std::uint64_t oldest = oldest_.load(std::memory_order_relaxed);
  if (tag < oldest || tag > sent()) return;
  if (multiple) {
    for (std::uint64_t at = oldest; at <= tag; ++at) settle(at, now, accepted);
  } else {
    settle(tag, now, accepted);
  }
  while (oldest <= sent() && times_[oldest & (times_.size() - 1)] == 0) ++oldest;
  oldest_.store(oldest, std::memory_order_relaxed);
}

void Publisher::settle(std::uint64_t tag, std::uint64_t now, bool accepted) {
  std::uint64_t& time = times_[tag & (times_.size() - 1)];
  if (time == 0) return;
  if (histogram_ != nullptr && *measuring_) histogram_->add(now - time);
  time = 0;
  add(&confirmed_, 1);
  if (!accepted) add(&refused_, 1);
}

}  // namespace leveret::bench
