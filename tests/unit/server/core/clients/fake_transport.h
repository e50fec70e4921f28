#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "server/runtime/net/transport.h"

namespace leveret::server {

// A stream in memory that hands out its input a record at a time, as TLS does.
struct FakeTransport final : Transport {
  Result read(char* into, std::size_t room) override {
    const std::size_t bytes = input.copy(into, std::min(room, record));
    input.erase(0, bytes);
    return {bytes, input.empty() ? Status::kWait : Status::kMore};
  }
  Result write(OutputQueue& output) override {
    const std::size_t bytes = std::min(output.size(), std::exchange(takes, 0));
    output.consume(bytes);
    return {bytes, output.empty() ? Status::kMore : Status::kWait};
  }
  void acknowledge() override {}
  void wake_at(int bytes) override { wake_ups_at.push_back(bytes); }
  void close() override {}
  Socket& socket() override { return closed; }
  const Peer& peer() const override { return nobody; }

  std::string input;
  std::size_t record = SIZE_MAX;
  std::size_t takes = 0;  // bytes, with the next write
  std::vector<int> wake_ups_at;
  Peer nobody;
  Socket closed;
};

}  // namespace leveret::server
