#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "server/runtime/loop/socket.h"
#include "server/runtime/net/output_queue.h"
#include "server/runtime/net/peer.h"

namespace leveret::server {

// The byte stream under a session. Reads and writes never block. After kWait, the handler of
// socket() is called when it is time to try again.
class Transport {
 public:
  enum class Status : std::uint8_t {
    // Another call may move more bytes, however few this one did: no event will say so. A stream
    // that hands out one record at a time says this until the socket under it is empty.
    kMore,
    kWait,    // nothing more can be read, or written, before the socket's next event
    kClosed,  // by the peer, in good order
    kLost,
  };
  struct Result {
    std::size_t bytes = 0;
    Status status = Status::kMore;
  };

  virtual ~Transport() = default;

  // kClosed and kLost come without bytes.
  virtual Result read(char* into, std::size_t room) = 0;
  // Takes what is written out of `output`; with kMore that is all of it.
  virtual Result write(OutputQueue& output) = 0;
  // A transport that encodes leaves a batch in the output until the socket has all of it. These
  // are the bytes at the front of that batch which the peer can already decode. close() adds none.
  virtual std::size_t sent_ahead() const { return 0; }
  // Tells the peer at once that its bytes are here, instead of with the next answer.
  virtual void acknowledge() = 0;
  // A hint that input is of no use before so many bytes have come. The socket may then report no
  // input until it has them, or until the stream ends. The value 1 restores the default.
  virtual void wake_at(int /*bytes*/) {}
  virtual void close() = 0;

  virtual Socket& socket() = 0;
  int descriptor() { return socket().descriptor(); }
  virtual const Peer& peer() const = 0;
  // True if read() may have bytes that the socket no longer reports, as TLS does. The owner must
  // then read once more before it waits for an event. A transport that wraps another one overrides
  // this, because peer() describes the client and not the socket.
  virtual bool buffers_input() const { return peer().tls != nullptr; }
  // Why it is kLost, if that is the fault of what the peer has sent; else empty.
  virtual std::string problem() const { return ""; }
  // True if the client came through another cluster node, and the stream ended because that node
  // was lost, killed or stopped. The client is then not to blame for the end. Valid once read() or
  // write() has reported the end, and also after close().
  virtual bool lost_with_its_node() const { return false; }
};

}  // namespace leveret::server
