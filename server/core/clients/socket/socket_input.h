#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "protocol/base/buffer.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

// The input buffer of one connection. It holds only the bytes that could not be handled yet.
class SocketInput {
 public:
  // Bytes of the buffer that a loop's connections share, and the most that one read brings.
  static constexpr std::size_t kReadMost = std::size_t{256} * 1024;

  struct Read : Transport::Result {
    std::string_view input;  // if there are new bytes: they, behind those that were kept
  };
  // Reads up to `most` bytes. `shared` has kReadMost bytes and is in use until keep().
  Read read(Transport& transport, char* shared, std::size_t most);
  std::string_view kept() const { return kept_.view(); }
  // `left`: the end of Read::input, or of kept(), that was not handled.
  void keep(std::string_view left);
  // Adds input that is not handled yet.
  void append(std::string_view bytes) {
    kept_.append(bytes);
    has_unoffered_ = true;
  }
  // Whether append() has been called since the last keep().
  bool has_unoffered() const { return has_unoffered_; }
  // Calls look(Buffer& kept, size_t from), which returns the `from` of the next call. That is 0
  // again after keep().
  template <typename Look>
  void inspect(Look look) {
    inspected_ = look(kept_, inspected_);
  }
  // The kept input is of no use before `missing` more bytes have come. If that is much, the socket
  // stays quiet until then, which saves the wake-ups and the copies for its parts.
  void expect(Transport& transport, std::size_t missing) {
    constexpr std::size_t kWorthWaiting = std::size_t{16} * 1024;
    const int bytes = missing < kWorthWaiting ? 1 : static_cast<int>(std::min(missing, kReadMost));
    if (std::exchange(wake_at_, bytes) != bytes) transport.wake_at(bytes);
  }
  // Frees the buffer unless it holds input.
  void release_if_empty() {
    if (kept_.empty()) kept_.release();
  }

 private:
  Buffer kept_;
  std::size_t inspected_ = 0;
  int wake_at_ = 1;
  bool has_unoffered_ = false;
};

}  // namespace leveret::server
