#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "protocol/base/buffer.h"
#include "server/core/queues/publishing.h"
#include "server/runtime/loop/socket_events.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

// The reading side of one connection: whether there is something to read and somebody who wants it,
// how much is read at a time, and the bytes that could not be handled yet.
class SocketInput {
 public:
  // Bytes of the buffer that a loop's connections share, and the most that one read brings.
  static constexpr std::size_t kReadMost = std::size_t{256} * 1024;
  // Read at a time of a publisher whose consumers are behind: at first, and after a few reads.
  static constexpr std::size_t kLagReadMax = std::size_t{16} * 1024;
  static constexpr std::size_t kLagReadMin = 4096;
  // In place of kLagReadMin if these take what they get at once: with a small prefetch count their
  // acknowledgements must find the loop idle every few microseconds.
  static constexpr std::size_t kQuickLagReadMin = 512;

  // The owner wants one read as soon as there is something. True: there is already, so that the
  // kernel will not say so, and the owner asks with SocketEvents::again().
  bool want();
  bool is_wanted() const { return wanted_; }
  void withdraw() { wanted_ = false; }
  // True: the wanted read is due now.
  bool take_event(const SocketEvents::Event& event);
  // Another loop watches the socket from now on, which was not asked anything.
  void change_loop() { asked_again_ = false; }
  // The peer has ended its stream, behind what can still be read.
  bool hung_up() const { return socket_ == Socket::kHungUp; }
  // The shorter a turn, the sooner consumers that are behind get more.
  void note_lag(Lag lag) { lag_ = lag; }
  // The last read was cut short for the sake of consumers, and has left input in the socket.
  bool is_slowed() const { return read_size_ <= kLagReadMax && socket_ == Socket::kReadable; }

  struct Read : Transport::Result {
    std::string_view input;  // if there are new bytes: they, behind those that were kept
  };
  // Reads up to `most` bytes. `shared` has kReadMost bytes and is in use until keep().
  Read read(Transport& transport, char* shared, std::size_t most);
  std::string_view kept() const { return kept_.view(); }
  // `left`: the end of Read::input, or of kept(), that was not handled.
  void keep(std::string_view left);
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
  enum class Socket : std::uint8_t { kDrained, kReadable, kHungUp };

  Buffer kept_;
  std::size_t read_size_ = kReadMost;
  int wake_at_ = 1;
  Socket socket_ = Socket::kDrained;
  Lag lag_ = Lag::kNone;  // since the last read
  bool wanted_ = false;
  bool asked_again_ = false;
};

}  // namespace leveret::server
