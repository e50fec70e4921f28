#include "server/core/clients/socket_input.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace leveret::server {
namespace {

// A partial frame up to this size is moved in front of the next read; a larger one grows where it
// is.
constexpr std::size_t kMoveMax = std::size_t{64} * 1024;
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
  const Transport::Result result =
      in_place ? transport.read(kept_.prepare(read_size_), read_size_)
               : transport.read(shared + kept, std::min(read_size_, kReadMost - kept));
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
  // A null view comes from no read, but from an owner that expects none soon.
  if (kept_.empty() && (kept_.capacity() > kIdleInput || left.data() == nullptr)) kept_.release();
}

}  // namespace leveret::server
