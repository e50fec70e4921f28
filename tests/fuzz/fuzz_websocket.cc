#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/base/assert.h"
#include "server/runtime/websocket/websocket_transport.h"
#include "tests/unit/server/runtime/websocket/scripted_socket.h"

namespace fuzz_websocket {

namespace {

using namespace leveret;
using namespace leveret::server;
using Status = Transport::Status;

struct Outcome {
  std::string payload;
  Status status = Status::kMore;
};

// Reads all of `input`, and then writes the payload back as if the broker had produced it.
Outcome serve(const std::string& input, config::ListenerProtocol carried, std::size_t room) {
  auto socket = std::make_unique<websocket::ScriptedSocket>();
  socket->input = input;
  const auto served = websocket::serve_over(std::move(socket), carried,
                                            std::make_shared<config::WebSocketSettings>());
  Outcome outcome;
  for (std::string part(room, '\0'); outcome.status == Status::kMore;) {
    const Transport::Result result = served->read(part.data(), room);
    LEVERET_ASSERT(result.bytes <= room && (result.bytes == 0 || result.status <= Status::kWait));
    outcome.payload.append(part, 0, result.bytes);
    outcome.status = result.status;
  }
  OutputQueue output;
  output.buffer().append(outcome.payload);
  LEVERET_ASSERT(served->write(output).status == Status::kMore && output.empty());
  served->close();
  return outcome;
}

}  // namespace

// The first byte chooses the protocol and the size of the reads. The rest is tried both as the
// upgrade request and as the frames after a valid one. The size of the reads must not change what
// valid frames carry.
extern "C" int leveret_fuzz_websocket(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto carried = static_cast<config::ListenerProtocol>(data[0] % 3);
  const std::size_t room = 1U + data[0] / 3U;
  const std::string rest(reinterpret_cast<const char*>(data) + 1, size - 1);
  serve(rest, carried, room);
  const std::string frames = std::string(websocket::kUpgradeRequest) + rest;
  const Outcome in_parts = serve(frames, carried, room);
  const Outcome at_once = serve(frames, carried, frames.size());
  if (in_parts.status != Status::kLost && at_once.status != Status::kLost)
    LEVERET_ASSERT(in_parts.payload == at_once.payload && in_parts.status == at_once.status);
  return 0;
}

}  // namespace fuzz_websocket
