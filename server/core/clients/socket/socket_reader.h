#pragma once

#include <cstddef>

#include "server/core/clients/socket/read_pace.h"
#include "server/core/clients/socket/socket_input.h"
#include "server/runtime/loop/timers.h"

namespace leveret::server {

class SocketConnection;

// Reads the socket of a connection whenever that connection accepts input: at once, or in batches
// if its ReadPace says so. It runs on the connection's loop.
class SocketReader {
 public:
  SocketReader(SocketConnection& connection, Transport& transport, MonotonicMs batch_interval)
      : connection_(connection), transport_(transport), pace_(batch_interval) {}

  ReadPace& pace() { return pace_; }
  const ReadPace& pace() const { return pace_; }
  int unread_bytes() const { return transport_.socket().unread_bytes(); }
  SocketInput& input() { return input_; }

  // Asks for the next read, if the connection accepts input. The read happens in a later call.
  void resume();
  void suspend() { is_reading_ = false; }
  bool is_reading() const { return is_reading_; }
  void on_readable();
  // Reads without handling, until input() keeps `bytes_max` bytes or the socket is empty.
  void read_ahead(std::size_t bytes_max);
  // Whether the end of the stream has been read, behind input that is still kept.
  bool has_seen_end() const { return has_seen_end_; }
  // Must be called before the connection ends or leaves its loop.
  void stop_batching();

 private:
  // With `may_wait`, a few bytes are only kept for read_batch(). Returns false if none came.
  bool read_once(bool may_wait);
  void on_end_of_stream(Transport::Status status);
  void schedule_batch();
  void read_batch();

  SocketConnection& connection_;
  Transport& transport_;
  ReadPace pace_;
  SocketInput input_;
  TimerId batch_timer_;
  bool is_reading_ = false;
  bool has_seen_end_ = false;
  bool has_unread_ = false;  // the socket may have input that it will not report again
};

}  // namespace leveret::server
