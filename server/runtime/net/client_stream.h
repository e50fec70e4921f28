#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>

#include "server/runtime/net/tls_context.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

// Limits how long a blocking call waits for a peer. Not for event loops.
struct WaitTimeout {
  std::chrono::milliseconds time{10'000};
  const std::atomic<bool>* give_up = nullptr;  // if it becomes true, any wait ends within 250 ms
};

class TimedOut : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

[[noreturn]] void throw_connection_lost(const Transport& transport);

// A connection that this process has opened. The first constructor, receive() and wait() block.
// Failures are thrown as std::runtime_error.
class ClientStream {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  // Tries each address of `host`; they share the time of `timeout`. `tls`: null for none.
  // `server_name` is sent as SNI and checked against the certificate; empty means `host`.
  ClientStream(const std::string& host, std::uint16_t port,
               const std::shared_ptr<const TlsContext>& tls, WaitTimeout timeout,
               const std::string& server_name = "");
  // Takes a connected socket that does not block.
  ClientStream(int descriptor, WaitTimeout timeout);
  ClientStream(std::unique_ptr<Transport> transport, WaitTimeout timeout);

  // Turns a plain connection into one with TLS. Blocks. Nothing may have been received that was not
  // read, because it would pass for encrypted.
  void start_tls(const std::shared_ptr<const TlsContext>& tls, const std::string& server_name);

  Socket& socket() { return transport_->socket(); }
  Buffer& input() { return input_; }
  Buffer& output() { return output_.buffer(); }
  void set_timeout(WaitTimeout timeout) { timeout_ = timeout; }
  Deadline deadline() const { return std::chrono::steady_clock::now() + timeout_.time; }
  // Writes as much of output() as the socket takes. If `reads` is true, it also appends received
  // bytes to input(). Never waits. Returns true if bytes were received.
  bool exchange(bool reads = true);
  // Only writes. The next exchange() reports a failure.
  void flush() { transport_->write(output_); }
  void release_empty_buffers();
  // The peer has closed the connection.
  bool ended() const { return ended_; }
  bool peer_is_loopback() const { return transport_->peer().is_loopback; }
  // Writes output() and waits until bytes are received or the peer closes the connection.
  void receive(Deadline until);
  // Waits until one of the streams is ready for its next exchange(), or until `most` has passed.
  // Null entries are ignored.
  static void wait(std::initializer_list<const ClientStream*> streams,
                   std::chrono::milliseconds most = kWaitSlice);

 private:
  static constexpr std::chrono::milliseconds kWaitSlice{250};

  void check_deadline(Deadline until) const;

  WaitTimeout timeout_;
  std::unique_ptr<Transport> transport_;
  Buffer input_;
  OutputQueue output_;
  bool reads_ = true;
  bool ended_ = false;
};

}  // namespace leveret::server
