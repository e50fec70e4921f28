#include "server/ha/network/tunnel_ends.h"

#include <atomic>
#include <sys/socket.h>
#include <utility>

#include "server/ha/network/tcp_state.h"

namespace leveret::server {

class TunnelEnds::End final : public Transport {
 public:
  End(std::shared_ptr<TunnelEnds> all, std::unique_ptr<Transport> link,
      const TunnelRequest& request)
      : all_(std::move(all)), link_(std::move(link)), node_(request.node), client_(request.client) {
    client_.relaying_node = node_;
    if (!request.tls.protocol.empty()) client_.tls = std::make_shared<TlsInfo>(request.tls);
  }
  End(const End&) = delete;
  End& operator=(const End&) = delete;
  ~End() override { leave(); }

  Result read(char* into, std::size_t room) override { return noted(link_->read(into, room)); }
  Result write(OutputQueue& output) override { return noted(link_->write(output)); }
  std::size_t sent_ahead() const override { return link_->sent_ahead(); }
  void acknowledge() override { link_->acknowledge(); }
  void close() override {
    leave();
    link_->close();
  }
  Socket& socket() override { return link_->socket(); }
  const Peer& peer() const override { return client_; }
  bool buffers_input() const override { return link_->buffers_input(); }
  // A follower of version 0.1.0 may also reset the tunnel when only the client has gone.
  bool lost_with_its_node() const override {
    return end_ != Status::kClosed && (is_dropped_ || (end_ == Status::kLost && !node_.empty()));
  }

  // These two run on another thread, under the lock, while the socket is open.
  bool comes_from(const std::string& node, const std::string& source_host) const {
    return node_.empty() ? !source_host.empty() && link_->peer().host == source_host
                         : node_ == node;
  }
  void drop() {
    is_dropped_ = true;
    discard_on_close(link_->descriptor());
    ::shutdown(link_->descriptor(), SHUT_RDWR);
  }

 private:
  Result noted(Result result) {
    if (result.status > Status::kWait && end_ == Status::kMore) end_ = result.status;
    return result;
  }
  // The descriptor may be reused after close(), so drop() must not find this tunnel any more.
  void leave() {
    const Lock lock(all_->mutex_);
    all_->open_.erase(this);
  }

  const std::shared_ptr<TunnelEnds> all_;
  const std::unique_ptr<Transport> link_;
  const std::string node_;
  Peer client_;
  Status end_ = Status::kMore;  // kClosed or kLost once the link has reported it
  std::atomic<bool> is_dropped_{false};
};

std::unique_ptr<Transport> TunnelEnds::open(std::unique_ptr<Transport> link,
                                            const TunnelRequest& request) {
  auto end = std::make_unique<End>(shared_from_this(), std::move(link), request);
  const Lock lock(mutex_);
  open_.insert(end.get());
  return end;
}

std::size_t TunnelEnds::drop(const std::string& node, const std::string& source_host) {
  const Lock lock(mutex_);
  return std::erase_if(open_, [&](End* end) {
    const bool matches = end->comes_from(node, source_host);
    if (matches) end->drop();
    return matches;
  });
}

}  // namespace leveret::server
