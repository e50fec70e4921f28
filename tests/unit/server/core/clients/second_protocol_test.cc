// A second protocol needs nothing of AMQP's front end. This one has a line for each request.
#include <array>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

#include "protocol/base/words.h"
#include "server/core/clients/access/authentication.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/core/clients/socket/socket_connection.h"
#include "server/runtime/net/tcp_transport.h"
#include "tests/unit/server/running_broker.h"
#include "tests/unit/server/wire_client.h"

namespace leveret::server::second_protocol_test {
namespace {

class LineConnection final : public SocketConnection {
 public:
  LineConnection(Loop& loop, std::unique_ptr<Transport> transport)
      : SocketConnection(loop, ConnectionId(99), ConnectionKind::kClient, std::move(transport)) {}

  void close_by_server(const protocol::AmqpError& error) override {
    send_line(error.text);
    flush();
    end("closed by the server");
  }
  void say_goodbye() {
    send_line("goodbye");
    linger(Phase::kFailed, /*time=*/0);
  }
  std::vector<ConsumerState> consumers() const override { return channel_.states(); }
  ClientConsumers* consumers_of(const ChannelAddress& /*channel*/) override { return &channel_; }

 private:
  struct LineConsumer final : ClientConsumer {
    Taken deliver(const queue::Effect& delivery) override {
      owner->send_line(delivery.message->body());
      return owner->after_delivery(queue, delivery.consumer);
    }
    bool take(const DeliverMail& mail) override {
      owner->send_line(mail.message->body());
      return true;
    }

    LineConnection* owner = nullptr;
  };

  std::string_view handle_input(std::string_view input) override {
    while (accepts_requests() && input.find('\n') != input.npos) {
      const auto [line, rest] = split_at(input, '\n');
      const std::vector<std::string> words = split_words(line, " ");
      if (words.at(0) == "send" && !passes_throttle(client().throttle().admit_message())) break;
      with_permissions([this, words] { handle_request(words); });
      input = rest;
    }
    return input;
  }

  void handle_request(const std::vector<std::string>& words) {
    const auto answer = [this](const auto& result) { send_result(result.error); };
    if (words[0] == "login") {
      authenticate(*this, LoginAttempts::Protocol::kAmqp, {words.at(1), words.at(2)},
                   [this](const LoginResult& login) {
                     if (!login.identity) return send_line("refused");
                     with_permissions([this] {
                       client().open_vhost("/", "",
                                           [this](const auto& error) { send_result(error); });
                     });
                   });
    } else if (words[0] == "declare") {
      QueueDeclaration wanted;
      wanted.name = words.at(1);
      client().declare_queue(wanted, /*with_counts=*/false, answer);
    } else if (words[0] == "send") {
      incoming_.begin("", words.at(1), /*mandatory=*/false);
      queue::Message::Parts parts;
      if (auto error = incoming_.check({"\0\0", 2}, words.at(2).size(), "", &parts))
        return send_result(error);
      incoming_.submit(
          queue::Message::create(parts, words[2]),
          [this](const auto& error) { send_result(error); },
          [](const RoutedPublish&) { return 0U; }, [this](const Submitted&) { send_line("ok"); });
    } else {
      ErrorResult error;
      const auto queue = client().find_readable_queue(words.at(1), &error);
      if (!queue) return send_result(error);
      auto consumer = std::make_unique<LineConsumer>();
      consumer->owner = this;
      consumer->terms.no_ack = true;
      channel_.start(*queue, std::move(consumer), [this](const auto& late) { send_result(late); });
    }
  }

  void send_result(const ErrorResult& error) { send_line(error ? error->text : "ok"); }
  void send_line(std::string_view text) {
    output().buffer().append(text.data(), text.size());
    output().buffer().append("\n", 1);
    touch_output();
  }

  void release_messages(LoopSet* loops) override {
    incoming_.pass_on_counts();
    channel_.cancel_all(loops);
    channel_.return_all(loops);
  }
  void send_blocked(bool blocked, const std::string& /*reason*/) override {
    send_line(blocked ? "blocked" : "unblocked");
  }
  void on_publish_outcome(const PublishedMail& /*mail*/) override {}
  void write_collected() override {}
  MonotonicMs heartbeat_interval_ms() const override { return 0; }
  void send_heartbeat() override {}
  bool can_move() const override { return false; }
  void on_leaving_loop() override {}
  void on_joined_loop() override {}

  ClientConsumers channel_{*this, ChannelId()};
  IncomingPublish incoming_{*this, channel_.counts()};
};

struct SecondProtocol : testing::Test {
  SecondProtocol() {
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    EXPECT_EQ(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
    broker.run_on(0, [this](Loop& loop) {
      auto transport = std::make_unique<TcpTransport>(ends[0]);
      transport->set_peer({"", 0, "", 0, /*is_loopback=*/true, nullptr});
      connections_of(loop).accept(std::make_shared<LineConnection>(loop, std::move(transport)));
    });
  }
  ~SecondProtocol() override { close(ends[1]); }

  std::string next_line() const {
    std::string line;
    for (char c = 0; read(ends[1], &c, 1) == 1 && c != '\n';) line += c;
    return line;
  }
  std::string request(const std::string& line) const {
    EXPECT_EQ(write(ends[1], (line + "\n").data(), line.size() + 1), std::ssize(line) + 1);
    return next_line();
  }

  RunningBroker broker{4};
  std::array<int, 2> ends{};
};

TEST_F(SecondProtocol, SharesALoopAndItsQueuesWithAmqp) {
  WireClient amqp(broker.port());
  ASSERT_EQ(request("login guest guest"), "ok");
  ASSERT_EQ(request("declare requests"), "ok");
  amqp.declare("replies");
  amqp.consume("replies");
  ASSERT_EQ(request("consume requests"), "ok");
  amqp.publish("requests", "ping");
  EXPECT_EQ(next_line(), "ping");
  EXPECT_EQ(request("send replies pong"), "ok");
  EXPECT_EQ(amqp.next_body(), "pong");
}

TEST_F(SecondProtocol, GetsThePermissionChecksWithoutAskingForThem) {
  ASSERT_EQ(request("login guest wrong"), "refused");
  ASSERT_EQ(request("login guest guest"), "ok");
  ASSERT_EQ(request("declare jobs"), "ok");
  broker.run_on(0, [](Loop& loop) {
    config::Definitions definitions = config::load_yaml("", "test").definitions;
    definitions.permissions.clear();
    Users users = loop.part<Users>();
    users.table = std::make_shared<config::AccessTable>(definitions);
    connections_of(loop).install(users, PublishRates());
  });
  for (const char* line : {"declare other", "send jobs task", "consume jobs"})
    EXPECT_TRUE(request(line).starts_with("ACCESS_REFUSED")) << line;
}

TEST_F(SecondProtocol, SendsItsLastOutputEvenIfLingeringEndsInTheSameIteration) {
  ASSERT_EQ(request("login guest guest"), "ok");
  broker.run_on(0, [](Loop& loop) {
    auto* connection = connections_of(loop).find_as<LineConnection>(ConnectionId(99));
    connection->say_goodbye();
    connection->on_tick();
  });
  EXPECT_EQ(next_line(), "goodbye");
  EXPECT_EQ(next_line(), "");
}

TEST_F(SecondProtocol, IsBlockedByAnAlarm) {
  ASSERT_EQ(request("login guest guest"), "ok");
  broker.run_on(0, [](Loop& loop) { connections_of(loop).set_alarm("low on memory"); });
  EXPECT_EQ(request("send jobs task"), "blocked");
  broker.run_on(0, [](Loop& loop) { connections_of(loop).set_alarm(""); });
  EXPECT_EQ(next_line(), "unblocked");
  EXPECT_EQ(next_line(), "ok");
}

}  // namespace
}  // namespace leveret::server::second_protocol_test
