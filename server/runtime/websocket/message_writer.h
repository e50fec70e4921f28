#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/base/buffer.h"
#include "server/runtime/net/encoded_batch.h"
#include "server/runtime/net/output_queue.h"

namespace leveret::server::websocket {

// Cuts a connection's output into WebSocket messages, a limited batch at a time.
class MessageWriter {
 public:
  enum class Mode : std::uint8_t {
    kStream,       // binary messages that end anywhere
    kStomp,        // one STOMP frame in each message, as text if it is UTF-8
    kStompBinary,  // one STOMP frame in each binary message
  };
  // The most bytes of output in one batch.
  static constexpr std::size_t kBatchBytes = std::size_t{64} * 1024;

  explicit MessageWriter(Mode mode) : mode_(mode) {}

  // Appends the front of `output` to `frames`, and returns how many bytes of `output` that covers.
  // The caller consumes them before the next call. REQUIRES: `output` is not empty, and with STOMP
  // it ends with a complete frame. Each message that ends in this batch is added to *batch.
  std::size_t write_batch(OutputQueue& output, Buffer& frames, EncodedBatch* batch = nullptr);
  // True if the last batch has ended within a message, where no control frame may follow.
  bool is_within_message() const { return message_left_ > 0; }

 private:
  const Mode mode_;
  std::size_t message_left_ = 0;  // bytes
};

}  // namespace leveret::server::websocket
