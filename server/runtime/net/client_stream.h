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

// How long a thread that is no loop waits for a peer.
struct Patience {
  std::chrono::milliseconds time{10'000};
  const std::atomic<bool>* give_up = nullptr;  // ends any wait within a quarter of a second
};

class TimedOut : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A connection that this process has opened, for a thread that may block. Failures are thrown as
// std::runtime_error.
class ClientStream {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  // Tries each address of `host`; they share the time of `patience`. `tls`: null for none.
  // `server_name` is sent as SNI and checked against the certificate; empty means `host`.
  ClientStream(const std::string& host, std::uint16_t port,
               const std::shared_ptr<const TlsContext>& tls, Patience patience,
               const std::string& server_name = "");
  // Takes a connected socket that does not block.
  ClientStream(int descriptor, Patience patience);

  Buffer& input() { return input_; }
  Buffer& output() { return output_.buffer(); }
  void set_patience(Patience patience) { patience_ = patience; }
  Deadline deadline() const { return std::chrono::steady_clock::now() + patience_.time; }
  // Writes what the peer takes, and with `reads` adds to input() what it has sent; never waits.
  // True: bytes have come.
  bool exchange(bool reads = true);
  // The peer has closed the connection.
  bool ended() const { return ended_; }
  bool peer_is_loopback() const { return transport_->peer().is_loopback; }
  // Goes on writing until bytes have come, or the end.
  void receive(Deadline until);
  // Waits until exchange() as last called may get further with one of these, or for `most`. Null
  // entries are ignored.
  static void wait(std::initializer_list<const ClientStream*> streams,
                   std::chrono::milliseconds most = kWaitSlice);

 private:
  static constexpr std::chrono::milliseconds kWaitSlice{250};

  // The result of a connect() in progress: 0 or an errno value.
  int await_connection(int descriptor, Deadline until) const;
  void check_patience(Deadline until) const;
  std::unique_ptr<class TcpTransport> connect(const std::string& host, std::uint16_t port) const;
  [[noreturn]] void fail() const;

  Patience patience_;
  std::unique_ptr<Transport> transport_;
  Buffer input_;
  OutputQueue output_;
  bool reads_ = true;
  bool ended_ = false;
};

}  // namespace leveret::server
