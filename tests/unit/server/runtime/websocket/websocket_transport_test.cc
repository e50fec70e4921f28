#include "server/runtime/websocket/websocket_transport.h"

#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "protocol/utf8.h"
#include "tests/unit/server/runtime/websocket/scripted_socket.h"

namespace leveret::server::websocket::websocket_transport_test {
namespace {

using Carried = config::ListenerProtocol;
using Status = Transport::Status;
using WireMessage = std::pair<int, std::string>;  // opcode and payload

std::size_t number_below(std::size_t end) {
  return *rc::gen::resize(100, rc::gen::inRange<std::size_t>(0, end));
}

// `first`: the final bit and the opcode.
std::string masked_frame(int first, std::string payload) {
  std::string frame(1, static_cast<char>(first));
  const bool is_long = payload.size() > 125;
  frame += static_cast<char>(0x80 | (is_long ? 126 : payload.size()));
  if (is_long) frame += {static_cast<char>(payload.size() >> 8), static_cast<char>(payload.size())};
  for (std::size_t i = 0; i < payload.size(); ++i)
    payload[i] = static_cast<char>(payload[i] ^ "MASK"[i % 4]);
  return frame + "MASK" + payload;
}

std::vector<WireMessage> messages_after_upgrade(std::string_view sent) {
  sent.remove_prefix(sent.find("\r\n\r\n") + 4);
  std::vector<WireMessage> messages;
  while (!sent.empty()) {
    std::size_t size = static_cast<unsigned char>(sent.at(1));
    const std::size_t header = size < 126 ? 2 : size == 126 ? 4 : 10;
    if (header > 2) size = 0;
    for (std::size_t i = 2; i < header; ++i) size = size << 8 | static_cast<unsigned char>(sent[i]);
    messages.emplace_back(sent[0] & 15, sent.substr(header, size));
    sent = sent.substr(header + size);
  }
  return messages;
}

struct ServedSocket {
  explicit ServedSocket(Carried carried) {
    auto owned = std::make_unique<ScriptedSocket>();
    socket = owned.get();
    socket->input = kUpgradeRequest;
    served = serve_over(std::move(owned), carried, std::make_shared<config::WebSocketSettings>());
  }
  std::string read_all(std::size_t room) const {
    std::string all;
    std::string part(room, '\0');
    for (Transport::Result result; result.status == Status::kMore;) {
      result = served->read(part.data(), room);
      all.append(part, 0, result.bytes);
    }
    return all;
  }

  ScriptedSocket* socket;
  std::unique_ptr<Transport> served;
};

RC_GTEST_PROP(WebSocket, ThePayloadComesOutWhateverTheFragmentsAndReads, ()) {
  const ServedSocket link(Carried::kMqtt);
  std::string payloads;
  std::vector<WireMessage> pongs;
  bool continues = false;
  for (std::size_t frames = number_below(8); frames > 0; --frames) {
    std::string payload(number_below(300), '\0');
    for (std::size_t i = 0; i < payload.size(); ++i) payload[i] = static_cast<char>(i * 7 + frames);
    if (payload.size() < 100 && number_below(2) == 0) {
      link.socket->input += masked_frame(0x89, payload);
      pongs.emplace_back(10, payload);
      continue;
    }
    const bool is_final = number_below(2) == 0;
    link.socket->input += masked_frame((is_final ? 0x80 : 0) | (continues ? 0 : 2), payload);
    continues = !is_final;
    payloads += payload;
  }
  RC_ASSERT(link.read_all(1 + number_below(400)) == payloads);
  RC_ASSERT(messages_after_upgrade(link.socket->output) == pongs);
}

TEST(WebSocket, OnlyCompleteMessagesAreSentAhead) {
  const ServedSocket link(Carried::kStomp);
  link.read_all(1000);
  const std::string frame("MESSAGE\n\n\0\n", 11);
  OutputQueue output;
  output.buffer().append(frame + frame + frame);
  link.socket->space = 2 * (2 + frame.size()) - 1;
  link.served->write(output);
  EXPECT_EQ(link.served->sent_ahead(), frame.size());
  link.socket->space = 1;
  link.served->write(output);
  EXPECT_EQ(link.served->sent_ahead(), 2 * frame.size());
  link.socket->space = SIZE_MAX;
  link.served->close();
  EXPECT_EQ(messages_after_upgrade(link.socket->output).size(), 2U);
}

RC_GTEST_PROP(WebSocket, EachStompFrameIsOneMessageHoweverTheSocketStalls, ()) {
  const ServedSocket link(Carried::kStomp);
  link.read_all(1000);
  const std::vector<std::string> bodies{"", std::string("a\0\n\nb", 5), "\xff", "\xc3\xa9",
                                        std::string(70'000, 'x')};
  OutputQueue output;
  std::vector<WireMessage> expected;
  for (std::size_t frames = 1 + number_below(4); frames > 0; --frames) {
    const std::string& body = bodies[number_below(bodies.size())];
    const std::string head = "MESSAGE\ncontent-length:" + std::to_string(body.size()) + "\n\n";
    const std::string tail("\0\n", 2);
    output.buffer().append(head);
    output.borrow({}, body);
    output.buffer().append(tail);
    expected.emplace_back(protocol::valid_utf8(body) ? 1 : 2, head);
    expected.back().second.append(body).append(tail);
    if (number_below(3) > 0) continue;
    output.buffer().append("\n");
    expected.emplace_back(1, "\n");
  }
  std::size_t pings = 0;
  for (link.socket->space = number_below(50); link.served->write(output).status == Status::kWait;
       link.socket->space = 1 + number_below(100'000)) {
    RC_ASSERT(!output.empty());
    link.socket->input += masked_frame(0x89, "");
    link.read_all(100);
    ++pings;
  }
  link.socket->space = SIZE_MAX;
  link.read_all(100);
  std::vector<WireMessage> messages = messages_after_upgrade(link.socket->output);
  RC_ASSERT(std::erase(messages, WireMessage(10, "")) == pings);
  RC_ASSERT(messages == expected);
}

TEST(WebSocket, PongsForAClientThatNeverReadsAreBoundedAndTheLastOneIsKept) {
  const ServedSocket link(Carried::kMqtt);
  link.read_all(1000);
  link.socket->space = 0;
  for (int i = 0; i < 2000; ++i) {
    link.socket->input = masked_frame(0x89, std::string(100, 'p') + std::to_string(i));
    link.read_all(1000);
  }
  link.socket->space = SIZE_MAX;
  link.read_all(1000);
  EXPECT_LT(link.socket->output.size(), 10'000U);
  EXPECT_TRUE(link.socket->output.ends_with("p1999"));
}

TEST(WebSocket, PayloadBeforeACloseFrameIsReadBeforeTheEnd) {
  const ServedSocket link(Carried::kMqtt);
  link.socket->input +=
      masked_frame(0x82, "last") + masked_frame(0x88, "") + masked_frame(0x82, "x");
  EXPECT_EQ(link.read_all(1000), "last");
  char byte = 0;
  EXPECT_EQ(link.served->read(&byte, 1).status, Status::kClosed);
}

}  // namespace
}  // namespace leveret::server::websocket::websocket_transport_test
