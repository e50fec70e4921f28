#include "server/core/clients/socket/socket_reader.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "server/core/clients/socket/socket_connection.h"

namespace leveret::server {

void SocketReader::resume() {
  if (is_reading_ || !connection_.may_read()) return;
  is_reading_ = true;
  if (has_unread_) transport_.socket().read_again();
}

void SocketReader::on_readable() {
  has_unread_ = true;
  if (!std::exchange(is_reading_, false) || !connection_.may_read()) return;
  // One read for each loop iteration. Output is written between iterations, so more reads would
  // delay the consumers of the same messages.
  read_once(/*may_wait=*/pace_.batches());
  resume();
}

bool SocketReader::read_once(bool may_wait) {
  using Status = Transport::Status;
  LoopConnections& connections = connections_of(connection_.loop());
  // What is read and then held takes memory.
  std::size_t most =
      connection_.client().throttle().watches() ? ReadPace::kLagReadMax : SocketInput::kReadMost;
  if (!connections.alarm().empty()) most = ReadPace::kLagReadMin;
  const SocketInput::Read read =
      input_.read(transport_, connections.read_buffer(), pace_.next_read_size(most));
  has_unread_ = read.status == Status::kMore;
  if (read.bytes == 0) {
    // Input that was kept for the next batch comes first. The end of the stream is read again then.
    if (may_wait) return false;
    if (read.status >= Status::kClosed) {
      on_end_of_stream(read.status);
    } else if (input_.has_unoffered()) {
      connection_.process(input_.kept());
    }
    return false;
  }
  connection_.count_received(read.bytes);
  if (may_wait && read.input.size() < ReadPace::kSmallReadBytes) {
    input_.keep(read.input);
    if (!pace_.note_early_read()) transport_.socket().mute();
    return true;
  }
  connection_.process(read.input);
  if (connection_.is_open() &&
      pace_.note_read(connection_.loop().now(), read.bytes, read.status == Status::kWait)) {
    transport_.socket().mute();
    schedule_batch();
  }
  // A step of the handshake may have no answer, like connection.tune-ok. With Nagle's algorithm,
  // the client would then hold the next step back for the 40 ms that the kernel waits for an
  // answer. A connection that waits for another thread will answer afterwards.
  if (connection_.phase() == ConnectionPhase::kHandshake && connection_.output().empty() &&
      !connection_.is_paused(Pause::kAnswer))
    transport_.acknowledge();
  return true;
}

void SocketReader::on_end_of_stream(Transport::Status status) {
  has_seen_end_ = true;
  // A pause may have ended a moment ago, and left complete requests behind.
  if (const std::size_t before = input_.kept().size(); before > 0) {
    connection_.process(input_.kept());
    if (connection_.has_ended()) return;
    if (input_.kept().size() < before || !connection_.may_read())
      return transport_.socket().read_again();
  }
  const bool is_lost = status == Transport::Status::kLost || connection_.client_output().is_lost();
  connection_.end(is_lost ? "connection lost" : "closed by the client");
}

void SocketReader::read_ahead(std::size_t bytes_max) {
  // The loop's buffer may hold another connection's input at this moment.
  std::array<char, std::size_t{16} * 1024> bytes{};
  has_unread_ = true;
  is_reading_ = false;
  // The reads are counted, because a WebSocket's control frames add nothing to the input.
  for (std::size_t reads = bytes_max / bytes.size() + 2;
       reads > 0 && input_.kept().size() < bytes_max; --reads) {
    const Transport::Result read =
        transport_.read(bytes.data(), std::min(bytes.size(), bytes_max - input_.kept().size()));
    if (read.bytes > 0) {
      connection_.count_received(read.bytes);
      input_.append({bytes.data(), read.bytes});
    }
    if (read.status >= Transport::Status::kClosed) has_seen_end_ = true;
    if (read.status != Transport::Status::kMore) return;
  }
}

void SocketReader::schedule_batch() {
  Loop& loop = connection_.loop();
  // All batching connections of a loop are read in the same iteration.
  const MonotonicMs due = (loop.now() / pace_.interval() + 1) * pace_.interval();
  batch_timer_ = loop.call_at(due, [this](Loop&) { read_batch(); });
}

void SocketReader::read_batch() {
  Loop& loop = connection_.loop();
  connection_.go_on();
  // If this iteration has read much already, an event brings the bytes in a later one.
  const bool loop_is_busy = loop.traffic().bytes >= 4 * SocketInput::kReadMost;
  // The first read acknowledges packets, and so brings what the sender's kernel has held back.
  for (int i = 0; i < 2 && !loop_is_busy && connection_.may_read(); ++i) {
    if (!read_once(/*may_wait=*/false)) break;
  }
  if (connection_.has_ended()) return;
  if (pace_.goes_on(loop.now())) schedule_batch();
  if (!pace_.batches() || pace_.takes_early_reads() || loop_is_busy) transport_.socket().unmute();
  // TLS may hold bytes that the kernel no longer reports.
  if (!pace_.batches() && transport_.buffers_input()) transport_.socket().read_again();
}

void SocketReader::stop_batching() {
  connection_.loop().cancel_timer(std::exchange(batch_timer_, {}));
  pace_.stop(connection_.loop().now());
}

}  // namespace leveret::server
