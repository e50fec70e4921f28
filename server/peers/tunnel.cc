#include "server/peers/tunnel.h"

#include <cstddef>
#include <utility>

#include "queue/store/record.h"

namespace leveret::server {
namespace {

class TunnelEnd final : public Transport {
 public:
  TunnelEnd(std::unique_ptr<Transport> link, Peer client)
      : link_(std::move(link)), client_(std::move(client)) {}

  Result read(char* into, std::size_t room) override { return link_->read(into, room); }
  Result write(OutputQueue& output) override { return link_->write(output); }
  void acknowledge() override { link_->acknowledge(); }
  void close() override { link_->close(); }
  int descriptor() const override { return link_->descriptor(); }
  const Peer& peer() const override { return client_; }
  bool buffers_input() const override { return link_->buffers_input(); }

 private:
  const std::unique_ptr<Transport> link_;
  const Peer client_;
};

}  // namespace

void append_framed(std::string_view message, Buffer& to) {
  queue::store::put_u32(to.prepare(4 + message.size()), static_cast<std::uint32_t>(message.size()));
  to.commit(4);
  to.append(message);
}

std::unique_ptr<Transport> tunnel_end(std::unique_ptr<Transport> link,
                                      const TunnelRequest& request) {
  Peer client = request.client;
  if (!request.tls.protocol.empty()) client.tls = std::make_shared<TlsFacts>(request.tls);
  return std::make_unique<TunnelEnd>(std::move(link), std::move(client));
}

}  // namespace leveret::server
