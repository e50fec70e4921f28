#include "server/core/clients/socket/socket_input.h"

#include <algorithm>
#include <cstring>

namespace leveret::server {
namespace {

// A partial frame up to this size is moved in front of the next read; a larger one grows where it
// is.
constexpr std::size_t kMoveMax = std::size_t{64} * 1024;
constexpr std::size_t kNextFrameStart = 1024;
// Input buffer that an idle connection may keep allocated.
constexpr std::size_t kIdleInput = std::size_t{16} * 1024;

}  // namespace

SocketInput::Read SocketInput::read(Transport& transport, char* shared, std::size_t most) {
  const std::size_t kept = kept_.size();
  const bool in_place = kept > kMoveMax;
  std::size_t size = most;
  // The read ends just behind a very large frame, so that little of the next one has to be moved.
  const auto missing = static_cast<std::size_t>(wake_at_);
  if (missing > 1 && kept + missing > kReadMost / 3)
    size = std::min(size, missing + kNextFrameStart);
  const Transport::Result result =
      in_place ? transport.read(kept_.prepare(size), size)
               : transport.read(shared + kept, std::min(size, kReadMost - kept));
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
  inspected_ = 0;
  has_unoffered_ = false;
  if (!kept_.empty()) return kept_.consume(kept_.size() - left.size());
  kept_.append(left);
  if (kept_.empty() && kept_.capacity() > kIdleInput) kept_.release();
}

}  // namespace leveret::server
