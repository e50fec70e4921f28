#pragma once

// Queries and options for the TCP sockets between nodes. None of these blocks. Any thread.

namespace leveret::server {

// connect() has neither succeeded nor failed yet.
bool is_connecting(int descriptor);
bool is_established(int descriptor);
// True if sent data was not acknowledged within the retransmission timeout, which is 200 ms or
// more. A slow network or a peer that does not read does not cause this.
bool is_retransmitting(int descriptor);

// Turns on TCP keep-alive, so that an idle connection ends within seconds if the peer is gone.
void probe_when_idle(int descriptor);
// Makes the kernel end the connection when the peer has taken no data for ten seconds. Tunnels must
// not use this, because backpressure may stop them for any time.
void limit_stalls(int descriptor);
// Makes close() discard unsent data, so that it cannot arrive after the network has recovered.
void discard_on_close(int descriptor);

}  // namespace leveret::server
