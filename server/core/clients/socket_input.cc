#include "server/core/clients/socket_input.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace leveret::server {
namespace {

// A partial frame up to this size is moved in front of the next read; a larger one grows where it
// is.
constexpr std::size_t kMoveMax = std::size_t{64} * 1024;
constexpr std::size_t kNextFrameStart = 1024;
// Input buffer that an idle connection may keep allocated.
constexpr std::size_t kIdleInput = std::size_t{16} * 1024;

}  // namespace

bool SocketInput::want() {
  wanted_ = true;
  return socket_ != Socket::kDrained && !std::exchange(asked_again_, true);
}

bool SocketInput::take_event(const SocketEvents::Event& event) {
  if (event.readable && socket_ == Socket::kDrained) socket_ = Socket::kReadable;
  if (event.hung_up) socket_ = Socket::kHungUp;
  if (event.again) asked_again_ = false;
  // A socket that waits for the event it has asked for is not read on the kernel's, too: it would
  // get two reads where other connections get one.
  return !asked_again_ && socket_ != Socket::kDrained && std::exchange(wanted_, false);
}

SocketInput::Read SocketInput::read(Transport& transport, char* shared, std::size_t most) {
  if (const Lag lag = std::exchange(lag_, Lag::kNone); lag != Lag::kNone) {
    const std::size_t least = lag == Lag::kQuick ? kQuickLagReadMin : kLagReadMin;
    read_size_ = std::clamp(read_size_ / 2, least, kLagReadMax);
  } else {
    // Consumers that have just caught up are not buried again at once.
    read_size_ = std::min(read_size_ * 2, most);
  }
  const std::size_t kept = kept_.size();
  const bool in_place = kept > kMoveMax;
  std::size_t size = read_size_;
  // The read ends just behind a very large frame, so that little of the next one has to be moved.
  const auto missing = static_cast<std::size_t>(wake_at_);
  if (missing > 1 && kept + missing > kReadMost / 3)
    size = std::min(size, missing + kNextFrameStart);
  const Transport::Result result =
      in_place ? transport.read(kept_.prepare(size), size)
               : transport.read(shared + kept, std::min(size, kReadMost - kept));
  if (result.status != Transport::Status::kMore && !hung_up()) socket_ = Socket::kDrained;
  if (result.bytes == 0) return {result, {}};
  if (in_place) {
    kept_.commit(result.bytes);
    return {result, kept_.view()};
  }
  if (kept > 0) std::memcpy(shared, kept_.data(), kept);
  kept_.clear();
  return {result, {shared, kept + result.bytes}};
}

void SocketInput::keep(std::string_view left) {
  if (!kept_.empty()) return kept_.consume(kept_.size() - left.size());
  kept_.append(left);
  if (kept_.empty() && kept_.capacity() > kIdleInput) kept_.release();
}

}  // namespace leveret::server
