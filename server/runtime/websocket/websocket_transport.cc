#include "server/runtime/websocket/websocket_transport.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "server/runtime/http/codec.h"
#include "server/runtime/http/local_client.h"
#include "server/runtime/websocket/frames.h"
#include "server/runtime/websocket/message_writer.h"
#include "server/runtime/websocket/upgrade.h"

namespace leveret::server::websocket {
namespace {

MessageWriter::Mode writer_mode(config::ListenerProtocol carried,
                                const config::WebSocketSettings& settings) {
  if (carried != config::ListenerProtocol::kStomp) return MessageWriter::Mode::kStream;
  return settings.stomp_binary_frames ? MessageWriter::Mode::kStompBinary
                                      : MessageWriter::Mode::kStomp;
}

class WebSocketTransport final : public Transport {
 public:
  WebSocketTransport(std::unique_ptr<Transport> socket, config::ListenerProtocol carried,
                     std::shared_ptr<const config::WebSocketSettings> settings)
      : socket_(std::move(socket)),
        decoder_(/*accepts_text=*/carried == config::ListenerProtocol::kStomp),
        writer_(writer_mode(carried, *settings)),
        upgrade_(std::make_unique<Upgrade>()) {
    upgrade_->carried = carried;
    upgrade_->settings = std::move(settings);
    copy_peer();
  }

  Result read(char* into, std::size_t room) override;
  Result write(OutputQueue& output) override;
  std::size_t sent_ahead() const override { return batch_.sent_through(*socket_); }
  void acknowledge() override { socket_->acknowledge(); }
  void close() override;
  Socket& socket() override { return socket_->socket(); }
  const Peer& peer() const override { return peer_; }
  // The end of the stream may have come with the last bytes, and then no event reports it.
  bool buffers_input() const override { return end_.has_value() || socket_->buffers_input(); }
  std::string problem() const override { return problem_.empty() ? socket_->problem() : problem_; }
  bool lost_with_its_node() const override { return !end_ && socket_->lost_with_its_node(); }

 private:
  // What is needed only until the upgrade request is answered.
  struct Upgrade {
    config::ListenerProtocol carried = config::ListenerProtocol::kAmqp;
    std::shared_ptr<const config::WebSocketSettings> settings;
    HttpReader<HttpRequest> reader{/*body_max=*/0};
    Buffer input;
    std::size_t received = 0;  // bytes
  };

  void copy_peer() {
    peer_ = socket_->peer();
    peer_.websocket = true;
  }
  // Takes `size` bytes of the request. Returns how many bytes followed a request that was accepted;
  // they are moved to the start of `bytes`.
  std::size_t take_request(char* bytes, std::size_t size);
  std::optional<UpgradeAnswer> answer_if_complete();
  void add_pongs();
  // Sends frames_, and gives its memory back if all of it is sent.
  Result send_frames();

  const std::unique_ptr<Transport> socket_;
  Peer peer_;
  FrameDecoder decoder_;
  MessageWriter writer_;
  std::unique_ptr<Upgrade> upgrade_;  // null once the request is accepted
  OutputQueue frames_;
  // How many bytes of the caller's output are in frames_. They stay in the caller's output until
  // the frames are sent, because a caller with empty output would not write again.
  std::size_t framed_bytes_ = 0;
  EncodedBatch batch_;
  std::optional<Status> end_;  // set if the client's bytes have ended the stream
  std::string problem_;
};

Transport::Result WebSocketTransport::read(char* into, std::size_t room) {
  if (end_) return {0, *end_};
  Result result = socket_->read(into, room);
  if (upgrade_) {
    // The PROXY header and the TLS handshake complete the peer.
    copy_peer();
    if (result.bytes > 0) result.bytes = take_request(into, result.bytes);
  }
  result.bytes = decoder_.decode(into, result.bytes);
  if (const auto& end = decoder_.end()) {
    end_ = end->problem.empty() ? Status::kClosed : Status::kLost;
    if (!end->problem.empty()) problem_ = "WebSocket: " + std::string(end->problem);
  }
  // While output waits for the socket, the next write() sends the pongs.
  if (framed_bytes_ == 0) {
    if (!frames_.empty()) send_frames();
    add_pongs();
    if (!frames_.empty()) send_frames();
  }
  if (end_) result.status = result.bytes > 0 ? Status::kMore : *end_;
  return result;
}

std::optional<UpgradeAnswer> WebSocketTransport::answer_if_complete() {
  using State = HttpReader<HttpRequest>::State;
  const State state = upgrade_->reader.read(upgrade_->input);
  const std::size_t request_bytes =
      upgrade_->received - (state == State::kComplete ? upgrade_->input.size() : 0);
  if (state == State::kHeadTooLarge || request_bytes > kUpgradeRequestMax)
    return refuse_upgrade(431, "the request has more than 16 KiB or 100 headers");
  if (state == State::kHead) return std::nullopt;
  if (state != State::kComplete)
    return refuse_upgrade(400, "this port expects an HTTP request without a body");
  return answer_upgrade(upgrade_->reader.message(), upgrade_->carried, *upgrade_->settings);
}

std::size_t WebSocketTransport::take_request(char* bytes, std::size_t size) {
  // A client of the plain protocol or of TLS sends no line, so the parser would wait in vain.
  const bool is_http =
      upgrade_->received > 0 ||
      (*bytes >= 'A' && *bytes <= 'Z' && !std::string_view(bytes, size).starts_with("AMQP"));
  upgrade_->received += size;
  upgrade_->input.append(bytes, size);
  const std::optional<UpgradeAnswer> answer =
      is_http ? answer_if_complete()
              : refuse_upgrade(400, "this port expects WebSocket; check the scheme and the port");
  if (!answer) return 0;
  frames_.buffer().append(answer->response);
  if (!answer->problem.empty()) {
    problem_ = answer->problem;
    end_ = Status::kLost;
    return 0;
  }
  const std::unique_ptr<Upgrade> done = std::move(upgrade_);
  const HttpRequest& request = done->reader.message();
  if (is_relayed_from_elsewhere(request) || is_browser_with_foreign_host(request, peer_))
    peer_.is_loopback = false;
  peer_.is_foreign_page = is_from_foreign_page(request, peer_);
  // The request has ended within `bytes`, so the rest fits there.
  const std::size_t rest = std::min(done->input.size(), size);
  std::memcpy(bytes, done->input.data(), rest);
  return rest;
}

void WebSocketTransport::add_pongs() {
  // A client that sends pings and never reads must not make frames_ grow.
  if (decoder_.pongs().empty() || !frames_.empty() || writer_.is_within_message()) return;
  frames_.buffer().append(std::exchange(decoder_.pongs(), {}));
}

Transport::Result WebSocketTransport::send_frames() {
  const Result sent = socket_->write(frames_);
  if (frames_.empty()) frames_.buffer().release();
  return sent;
}

Transport::Result WebSocketTransport::write(OutputQueue& output) {
  if (upgrade_) {
    // A client without a WebSocket cannot read a farewell in the carried protocol.
    output.release();
    return {};
  }
  // Idle connections hold no buffer, and busy ones need not allocate one for every write.
  thread_local Buffer spare;
  if (frames_.buffer().capacity() == 0) frames_.buffer().swap(spare);
  Result total;
  while (!output.empty()) {
    if (framed_bytes_ == 0) {
      add_pongs();
      framed_bytes_ = writer_.write_batch(output, frames_.buffer(), &batch_);
    }
    const Result sent = batch_.write(*socket_, frames_);
    total = {total.bytes + sent.bytes, sent.status};
    if (sent.status != Status::kMore) return total;
    output.consume(std::exchange(framed_bytes_, 0));
  }
  if (frames_.empty() && spare.capacity() == 0) frames_.buffer().swap(spare);
  add_pongs();
  if (frames_.empty()) {
    frames_.buffer().release();
  } else {
    send_frames();
  }
  return total;
}

void WebSocketTransport::close() {
  // The rest of a batch stays unsent, because its owner may give those messages to somebody else.
  if (descriptor() >= 0 && !upgrade_ && framed_bytes_ == 0 && !writer_.is_within_message()) {
    const auto end = decoder_.end().value_or(FrameDecoder::End{CloseCode::kNormal, {}});
    frames_.buffer().append(close_frame(end.code, end.problem));
    send_frames();
  }
  frames_.release();
  socket_->close();
}

}  // namespace

std::unique_ptr<Transport> serve_over(std::unique_ptr<Transport> socket,
                                      config::ListenerProtocol carried,
                                      std::shared_ptr<const config::WebSocketSettings> settings) {
  return std::make_unique<WebSocketTransport>(std::move(socket), carried, std::move(settings));
}

}  // namespace leveret::server::websocket
