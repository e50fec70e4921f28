#pragma once

#include <atomic>
#include <cstdint>

#include "server/frontends/mqtt/sys_topics.h"
#include "server/management/statistics/history.h"
#include "server/runtime/loop/workers.h"

namespace leveret::server {

// Computes MQTT's $SYS topics, with Mosquitto's names and formats. It works only on request, and
// has no thread before the first one. Requests that wait together share a sample. Any thread.
class SysSampler {
 public:
  // Becomes the broker's SysSource. Call it on the control loop, before clients are accepted.
  SysSampler(BrokerContext& node, const History& history);

  // REQUIRES: the loops have ended.
  void stop() { worker_.stop(); }

 private:
  void request(mqtt::SysSource::Sampled then);
  void sample();

  BrokerContext& node_;
  const History& history_;
  std::atomic<std::uint64_t> samples_begun_{0};
  mqtt::SysSample latest_;  // belongs to the worker
  Workers worker_{"mqtt-sys", 1};
};

}  // namespace leveret::server
