#include "server/runtime/net/tls_transport.h"

#include <array>
#include <csignal>
#include <gtest/gtest.h>
#include <memory>
#include <poll.h>
#include <string>
#include <sys/socket.h>
#include <utility>

namespace leveret::server::tls_transport_test {
namespace {

// Two ends on a Unix socket pair, where written bytes can be read at once. A shared secret stands
// in for certificates.
class TlsTransportTest : public testing::Test {
 protected:
  using Status = Transport::Status;

  void open(const std::string& client_secret) {
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    const int send_buffer = 16 * 1024;
    ASSERT_EQ(::setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &send_buffer, sizeof send_buffer), 0);
    client_ = std::make_unique<TlsTransport>(
        std::make_unique<TcpTransport>(ends[0]),
        std::make_shared<TlsContext>(SharedSecret{client_secret}), "server");
    server_ = std::make_unique<TlsTransport>(std::make_unique<TcpTransport>(ends[1]),
                                             std::make_shared<TlsContext>(SharedSecret{"secret"}));
  }

  void exchange_handshake() {
    for (int flight = 0; flight < 4; ++flight) {
      client_->continue_handshake();
      server_->continue_handshake();
    }
  }

  void SetUp() override {
    // As in the broker. During the handshake OpenSSL writes to the socket without MSG_NOSIGNAL.
    previous_handler_ = std::signal(SIGPIPE, SIG_IGN);
    open("secret");
    exchange_handshake();
    ASSERT_TRUE(client_->peer().tls && server_->peer().tls) << server_->problem();
  }

  void TearDown() override {
    client_.reset();
    server_.reset();
    std::signal(SIGPIPE, previous_handler_);
  }

  static void write_all(TlsTransport& from, const std::string& text) {
    OutputQueue output;
    output.buffer().append(text);
    ASSERT_EQ(from.write(output).status, Status::kMore);
    ASSERT_TRUE(output.empty());
  }

  static std::pair<std::string, Status> read_once(TlsTransport& from, std::size_t most = 4096) {
    std::string text(most, '\0');
    const Transport::Result result = from.read(text.data(), most);
    return {text.substr(0, result.bytes), result.status};
  }

  static std::pair<std::string, Status> result(const char* text, Status status) {
    return {text, status};
  }

  // Takes the client's records out of the server's socket, so that a test can send them again.
  std::string intercept_records() {
    std::string records(4096, '\0');
    const ssize_t bytes = ::recv(server_->descriptor(), records.data(), records.size(), 0);
    return records.substr(0, bytes < 0 ? 0 : static_cast<std::size_t>(bytes));
  }

  void send_raw(const std::string& bytes) {
    ASSERT_EQ(::send(client_->descriptor(), bytes.data(), bytes.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(bytes.size()));
  }

  void (*previous_handler_)(int) = SIG_DFL;
  std::unique_ptr<TlsTransport> client_;
  std::unique_ptr<TlsTransport> server_;
};

TEST_F(TlsTransportTest, AWrongSecretIsARefusedHandshake) {
  open("other");
  exchange_handshake();
  EXPECT_EQ(read_once(*server_), result("", Status::kLost));
  EXPECT_TRUE(server_->handshake_was_refused());
  EXPECT_TRUE(server_->problem().starts_with("TLS: ")) << server_->problem();
}

TEST_F(TlsTransportTest, APeerThatLeavesDuringTheHandshakeWasNotRefused) {
  open("secret");
  EXPECT_EQ(read_once(*server_), result("", Status::kWait));
  client_->close();
  EXPECT_EQ(read_once(*server_), result("", Status::kLost));
  EXPECT_FALSE(server_->handshake_was_refused());
}

TEST_F(TlsTransportTest, ARecordIsDeliveredOnlyWhenItIsComplete) {
  write_all(*client_, "hello");
  const std::string record = intercept_records();
  ASSERT_GT(record.size(), 5U);
  EXPECT_EQ(record.find("hello"), std::string::npos);
  for (const char byte : record) {
    ASSERT_EQ(read_once(*server_), result("", Status::kWait));
    send_raw({byte});
  }
  EXPECT_EQ(read_once(*server_), result("hello", Status::kWait));
}

TEST_F(TlsTransportTest, ItKnowsHowMuchOfABatchThePeerCanRead) {
  constexpr std::size_t kBytes = 100'000;
  OutputQueue output;
  output.buffer().append(std::string(kBytes, 'x'));
  ASSERT_EQ(client_->write(output).status, Status::kWait);
  const std::size_t sent = kBytes - output.size() + client_->sent_ahead();
  EXPECT_GT(sent, 0U);
  EXPECT_EQ(read_once(*server_, kBytes).first.size(), sent);
  client_->close();
  EXPECT_EQ(read_once(*server_, kBytes).first, "");
}

TEST_F(TlsTransportTest, InputStaysBufferedWhenTheSocketIsEmpty) {
  write_all(*client_, "abcd");
  write_all(*client_, "ef");
  EXPECT_EQ(read_once(*server_, 3), result("abc", Status::kMore));
  pollfd socket{server_->descriptor(), POLLIN, 0};
  EXPECT_EQ(::poll(&socket, 1, 0), 0);
  EXPECT_TRUE(server_->buffers_input());
  EXPECT_EQ(read_once(*server_, 3), result("def", Status::kMore));
  EXPECT_EQ(read_once(*server_, 3), result("", Status::kWait));
}

TEST_F(TlsTransportTest, AFullSocketLosesAndRepeatsNothing) {
  std::string sent;
  std::string received;
  OutputQueue output;
  int waits = 0;
  for (int round = 0; round < 1000 && (round < 8 || !output.empty()); ++round) {
    // The caller appends, and so moves its bytes, while earlier ones wait as records.
    for (int i = 0; round < 8 && i < 10'000; ++i) {
      const std::string word = std::to_string(sent.size()) + " ";
      output.buffer().append(word);
      sent += word;
    }
    const Status status = client_->write(output).status;
    ASSERT_EQ(status, output.empty() ? Status::kMore : Status::kWait);
    waits += status == Status::kWait;
    received += read_once(*server_, 256 * 1024).first;
  }
  EXPECT_GT(waits, 0);
  EXPECT_TRUE(received == sent) << received.size() << " of " << sent.size() << " bytes";
}

TEST_F(TlsTransportTest, CloseArrivesAfterTheLastBytes) {
  write_all(*client_, "bye");
  client_->close();
  EXPECT_EQ(client_->descriptor(), -1);
  EXPECT_EQ(read_once(*server_), result("bye", Status::kMore));
  EXPECT_EQ(read_once(*server_), result("", Status::kClosed));
  EXPECT_EQ(read_once(*client_), result("", Status::kLost));
}

TEST_F(TlsTransportTest, AbortIsALostConnection) {
  write_all(*client_, "bye");
  client_->abort();
  EXPECT_EQ(read_once(*server_), result("bye", Status::kWait));
  EXPECT_EQ(read_once(*server_), result("", Status::kLost));
}

TEST_F(TlsTransportTest, EndOutputLeavesTheOtherDirectionOpen) {
  EXPECT_EQ(client_->end_output(), Status::kMore);
  EXPECT_EQ(read_once(*server_), result("", Status::kClosed));
  write_all(*server_, "reply");
  EXPECT_EQ(read_once(*client_), result("reply", Status::kWait));
}

TEST_F(TlsTransportTest, AWriteToAClosedPeerIsLost) {
  server_->close();
  OutputQueue output;
  output.buffer().append("late");
  EXPECT_EQ(client_->write(output).status, Status::kLost);
}

TEST_F(TlsTransportTest, ACorruptRecordEndsTheConnectionWithAReason) {
  write_all(*client_, "hello");
  std::string record = intercept_records();
  ASSERT_FALSE(record.empty());
  record.back() = static_cast<char>(record.back() ^ 1);
  send_raw(record);
  EXPECT_EQ(read_once(*server_), result("", Status::kLost));
  EXPECT_TRUE(server_->problem().starts_with("TLS: ")) << server_->problem();
  EXPECT_FALSE(server_->handshake_was_refused());
}

}  // namespace
}  // namespace leveret::server::tls_transport_test
