#include "server/links/transfer/outbox.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <gtest/gtest.h>
#include <map>
#include <optional>
#include <rapidcheck/gtest.h>
#include <set>
#include <stdexcept>
#include <string>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

#include "protocol/properties.h"

namespace leveret::server::outbox_test {
namespace {

void hold_in(ShovelOutbox& outbox, const ShovelMessage& message) {
  outbox.draft() = message;
  outbox.add_draft();
}

// Plays the destination broker. Only the handshake uses the socket pair. Published messages are
// taken from the client's output buffer.
class FakeDestination {
 public:
  FakeDestination() {
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets_.data()) != 0)
      throw std::runtime_error("cannot make a socket pair");
    Buffer answers;
    protocol::write_method(answers, ChannelId{0}, protocol::ConnectionStart{});
    protocol::write_method(answers, ChannelId{0}, protocol::ConnectionTune{});
    protocol::write_method(answers, ChannelId{0}, protocol::ConnectionOpenOk{});
    protocol::write_method(answers, ChannelId{1}, protocol::ChannelOpenOk{});
    if (::write(sockets_[1], answers.view().data(), answers.size()) < 0)
      throw std::runtime_error("cannot write the handshake");
    client_.emplace(ClientStream(sockets_[0], {}), AmqpClient::Greeting{"/", "test"});
  }
  FakeDestination(const FakeDestination&) = delete;
  FakeDestination& operator=(const FakeDestination&) = delete;
  ~FakeDestination() { ::close(sockets_[1]); }

  // Returns the bodies that the outbox publishes now.
  std::vector<std::string> receive(ShovelOutbox& outbox) {
    outbox.publish(*client_, "");
    std::vector<std::string> bodies;
    protocol::FrameParser parser;
    for (Buffer& sent = client_->stream().output(); !sent.empty();) {
      protocol::Frame frame;
      protocol::AmqpError error;
      const std::size_t size = parser.next(sent.view(), &frame, &error).consumed;
      if (size == 0) throw std::runtime_error("the output is not a complete frame");
      if (static_cast<protocol::FrameType>(frame.type) == protocol::FrameType::kBody)
        bodies.emplace_back(frame.payload);
      if (static_cast<protocol::FrameType>(frame.type) == protocol::FrameType::kMethod)
        last_was_mandatory = frame.payload.back() == 1;
      sent.consume(size);
    }
    return bodies;
  }

  template <typename Method>
  static AmqpClient::Event event(const Method& method, const std::string& body = "") {
    // A frame has 7 bytes of header, 4 bytes of method id, the arguments and 1 end byte.
    Buffer frame;
    protocol::write_method(frame, ChannelId{1}, method);
    return {std::uint32_t{Method::class_id} << 16 | Method::method_id,
            std::string(frame.view().substr(11, frame.size() - 12)), "", body};
  }

  bool last_was_mandatory = false;

 private:
  std::array<int, 2> sockets_{};
  std::optional<AmqpClient> client_;
};

config::ShovelSettings shovel_to_exchange() {
  config::ShovelSettings settings;
  settings.destination.uris = {parse_url("amqp://").value()};
  settings.destination.exchange = "out";
  return settings;
}

// The property holds whenever the retry timer fires, so it does not depend on the machine's speed.
RC_GTEST_PROP(ShovelOutboxProperty, AMessageLeavesOnlyByAnAckWithoutAReturn, ()) {
  enum Step : std::uint8_t { kAdd, kAck, kAckMultiple, kNack, kReturn, kReconnect };
  const config::ShovelSettings settings = shovel_to_exchange();
  FakeDestination destination;
  std::set<std::string> held;
  std::map<std::uint64_t, std::string> in_flight;
  std::multiset<std::string> to_confirm;
  std::uint64_t last_tag = 0;
  int next_body = 1000;
  ShovelOutbox outbox(settings, [&](const ShovelMessage& message, bool was_oldest) {
    RC_ASSERT(to_confirm.erase(message.body) == 1U);
    RC_ASSERT(was_oldest == (message.body == *held.begin()));
    RC_ASSERT(held.erase(message.body) == 1U);
  });
  const auto run = [&](Step step, std::size_t index) {
    if (step == kAdd) {
      const std::string body = std::to_string(next_body++);
      held.insert(body);
      hold_in(outbox, {"in", "key", std::string(2, '\0'), body});
    } else if (step == kReconnect) {
      outbox.forget_destination();
      in_flight.clear();
      last_tag = 0;
    } else if (!in_flight.empty()) {
      const auto chosen = std::next(in_flight.begin(), static_cast<int>(index % in_flight.size()));
      const auto [tag, body] = *chosen;
      const auto first = step == kAckMultiple ? in_flight.begin() : chosen;
      if (step == kAck || step == kAckMultiple) {
        for (auto at = first; at != std::next(chosen); ++at) to_confirm.insert(at->second);
      }
      in_flight.erase(first, std::next(chosen));
      if (step == kReturn)
        outbox.take_outcome(
            FakeDestination::event(protocol::BasicReturn{312, "", "out", "key"}, body));
      outbox.take_outcome(
          step == kNack ? FakeDestination::event(protocol::BasicNack{tag, false, false})
                        : FakeDestination::event(protocol::BasicAck{tag, step == kAckMultiple}));
    }
    const std::vector<std::string> bodies = destination.receive(outbox);
    RC_ASSERT(std::is_sorted(bodies.begin(), bodies.end()));
    for (const std::string& body : bodies) in_flight[++last_tag] = body;
    RC_ASSERT(to_confirm.empty());
    RC_ASSERT(outbox.size() == held.size());
  };

  const auto steps = *rc::gen::container<std::vector<Step>>(
      rc::gen::element(kAdd, kAdd, kAdd, kAdd, kAck, kAckMultiple, kNack, kReturn, kReconnect));
  for (const Step step : steps) run(step, *rc::gen::arbitrary<std::size_t>());

  // A healthy destination gets all remaining messages, oldest first.
  run(kReconnect, 0);
  while (!held.empty()) {
    RC_ASSERT(!in_flight.empty());
    RC_ASSERT(in_flight.begin()->second == *held.begin());
    run(kAck, 0);
  }
}

TEST(ShovelOutbox, OnlyAMessageThatRabbitmqMayDelayIsNotMandatory) {
  const auto is_mandatory = [](const char* exchange_name, std::int64_t delay_ms) {
    config::ShovelSettings settings = shovel_to_exchange();
    settings.destination.exchange = exchange_name;
    const std::string headers = protocol::FieldTableBuilder().int64("x-delay", delay_ms).take();
    protocol::BasicProperties properties;
    properties.headers = protocol::FieldTable(headers);
    ShovelOutbox outbox(settings, nullptr);
    hold_in(outbox, {"in", "key", protocol::encode_properties(properties), "body"});
    FakeDestination destination;
    destination.receive(outbox);
    return destination.last_was_mandatory;
  };
  EXPECT_FALSE(is_mandatory("out", 5000));
  EXPECT_TRUE(is_mandatory("out", -5000));
  EXPECT_TRUE(is_mandatory("amq.topic", 5000));
}

TEST(ShovelOutbox, TakesOneMessageOfAnySizeAndThenHasNoRoom) {
  const config::ShovelSettings settings = shovel_to_exchange();
  ShovelOutbox outbox(settings, nullptr);
  EXPECT_TRUE(outbox.has_room());
  hold_in(outbox, {"", "", "", std::string(std::size_t{8} << 20, 'x')});
  EXPECT_FALSE(outbox.has_room());
  outbox.clear();
  EXPECT_TRUE(outbox.has_room());
}

}  // namespace
}  // namespace leveret::server::outbox_test
