#pragma once

#include <cstddef>
#include <string>

#include "server/net/transport.h"

namespace leveret::server {

class TcpTransport final : public Transport {
 public:
  // Takes a connected socket that does not block, and closes it in the end.
  explicit TcpTransport(int descriptor);
  TcpTransport(const TcpTransport&) = delete;
  TcpTransport& operator=(const TcpTransport&) = delete;
  ~TcpTransport() override { close(); }

  Result read(char* into, std::size_t room) override;
  Result write(OutputQueue& output) override;
  void acknowledge() override;
  void close() override;
  int descriptor() const override { return descriptor_; }
  const std::string& name() const override { return name_; }
  bool peer_is_loopback() const override { return peer_is_loopback_; }

 private:
  int descriptor_;
  std::string name_;
  bool peer_is_loopback_ = false;
};

}  // namespace leveret::server
