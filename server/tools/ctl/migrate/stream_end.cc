#include "server/tools/ctl/migrate/stream_end.h"

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <string_view>

#include "protocol/properties.h"

namespace leveret::ctl::migration {
namespace {

class StreamTail {
 public:
  StreamTail(server::AmqpClient& client, const std::string& stream)
      : client_(client), stream_(stream) {}

  void consume(std::string_view start) {
    const std::string arguments = protocol::FieldTableBuilder().string(kOffset, start).take();
    protocol::BasicConsume method;
    method.queue = stream_;
    method.arguments = protocol::FieldTable(arguments);
    client_.send(method);
    await<protocol::BasicConsumeOk>();
  }
  template <typename Answer>
  void await() {
    for (auto event = client_.wait(); !event.as<Answer>(); event = client_.wait()) note(event);
  }
  void await_message() {
    while (messages_ == 0) note(client_.wait());
  }
  void listen(std::chrono::milliseconds time) {
    const auto until = std::chrono::steady_clock::now() + time;
    while (messages_ == 0 && std::chrono::steady_clock::now() < until) {
      server::ClientStream::wait({&client_.stream()}, time);
      client_.exchange(/*reads=*/true);
      if (const auto event = client_.next()) note(*event);
    }
  }
  StreamEnd end() const { return {end_, bytes_ / std::max<std::int64_t>(messages_, 1)}; }

 private:
  static constexpr std::string_view kOffset = "x-stream-offset";

  void note(const server::AmqpClient::Event& event) {
    if (!event.as<protocol::BasicDeliver>()) return;
    const protocol::BasicProperties properties = protocol::decode_properties(event.properties);
    const std::int64_t offset = properties.header_table().integer_or(kOffset, -1);
    if (offset < 0 || offset == INT64_MAX)
      throw std::runtime_error("a message of stream '" + stream_ + "' has no offset");
    end_ = std::max(end_, offset + 1);
    bytes_ += std::ssize(event.properties) + std::ssize(event.body);
    ++messages_;
  }

  server::AmqpClient& client_;
  const std::string& stream_;
  std::int64_t end_ = 0, bytes_ = 0, messages_ = 0;
};

}  // namespace

StreamEnd read_stream_end(server::AmqpClient& client, const std::string& stream,
                          bool has_messages) {
  StreamTail tail(client, stream);
  // In RabbitMQ, "last" is the last chunk, which holds up to 65,535 messages.
  client.call(protocol::BasicQos{0, UINT16_MAX, false});
  tail.consume("last");
  if (has_messages) {
    tail.await_message();
  } else {
    // An empty stream answers with silence. Each further consumer is a round trip through the
    // stream's process, which has announced its messages to the first consumer by then.
    tail.consume("next");
    tail.consume("next");
    tail.listen(std::chrono::milliseconds(50));
  }
  // The broker sends the whole chunk before it handles the next method.
  client.send(protocol::ChannelClose{200, "", 0, 0});
  tail.await<protocol::ChannelCloseOk>();
  client.open_channel();
  return tail.end();
}

}  // namespace leveret::ctl::migration
