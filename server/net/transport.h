#pragma once

#include <cstddef>
#include <string>

#include <boost/system/error_code.hpp>

#include "server/net/output_queue.h"

namespace leveret::server {

// The byte stream under a session. Reads and writes never block; the loop's SocketEvents tell when
// to try again. A session knows nothing else of sockets, so that another stream can take this
// place.
class Transport {
 public:
  // Takes a connected TCP socket that does not block, and closes it in the end.
  explicit Transport(int descriptor);
  Transport(Transport&& from) noexcept;
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;
  ~Transport() { close(); }

  // Bytes read; 0 with *error set (would_block: nothing there now).
  std::size_t read(char* into, std::size_t room, boost::system::error_code* error);
  std::size_t write(OutputQueue& output, boost::system::error_code* error);

  // Tells the peer at once that its bytes are here, instead of with the next answer.
  void acknowledge();
  void close();

  // -1 once it is closed.
  int descriptor() const { return descriptor_; }

  // "127.0.0.1:40000 -> 127.0.0.1:5672", as RabbitMQ names connections.
  const std::string& name() const { return name_; }
  const std::string& peer_host() const { return peer_host_; }
  bool peer_is_loopback() const { return peer_is_loopback_; }

 private:
  int descriptor_;
  std::string name_;
  std::string peer_host_;
  bool peer_is_loopback_ = false;
};

}  // namespace leveret::server
