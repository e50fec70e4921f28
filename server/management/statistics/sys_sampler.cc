#include "server/management/statistics/sys_sampler.h"

#include <algorithm>
#include <exception>
#include <fmt/format.h>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "server/core/retained/retained_store.h"
#include "server/management/statistics/mqtt_clients.h"
#include "server/management/statistics/totals.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace sys_values {
namespace {

template <typename Value>
void put(mqtt::SysValues& values, std::string_view name, const Value& value) {
  values[fmt::format("$SYS/broker/{}", name)] = fmt::to_string(value);
}

void put_clients(mqtt::SysValues& values, BrokerContext& node) {
  const std::vector<MqttClient> clients = mqtt_clients(node, {});
  std::size_t connected = 0;
  std::size_t subscriptions = 0;
  for (const MqttClient& client : clients) {
    if (client.is_connected()) ++connected;
    subscriptions += client.subscriptions;
  }
  put(values, "clients/total", clients.size());
  for (const char* name : {"clients/connected", "clients/active"}) put(values, name, connected);
  for (const char* name : {"clients/disconnected", "clients/inactive"})
    put(values, name, clients.size() - connected);
  put(values, "subscriptions/count", subscriptions);
}

void put_stored(mqtt::SysValues& values, const BrokerContext& node, const QueueState& queued) {
  RetainedAmount retained;
  for (const auto& [vhost, amount] : retained_store_of(node.loops).usage()) {
    retained.messages += amount.messages;
    retained.bytes += amount.bytes;
  }
  put(values, "retained messages/count", retained.messages);
  for (const char* name : {"store/messages/count", "messages/stored"})
    put(values, name, queued.messages() + retained.messages);
  put(values, "store/messages/bytes", queued.bytes() + retained.bytes);
}

// A load is an average per minute.
void put_loads(mqtt::SysValues& values, std::string_view name, const Trend& trend,
               CountSelector which) {
  for (const std::int64_t minutes : {1, 5, 15}) {
    const double load = std::max(0.0, trend.rate(which, minutes * 60'000)) * 60;
    put(values, fmt::format("load/{}/{}min", name, minutes), fmt::format("{:.2f}", load));
  }
}

void put_traffic(mqtt::SysValues& values, const BrokerTotals& totals, const History& history) {
  const auto put_both = [&](const char* total, const char* load, const Trend& trend,
                            CountSelector which) {
    put(values, total, which.of(trend.now));
    put_loads(values, load, trend, which);
  };
  const Trend traffic = history.of_total(totals.counts());
  put_both("bytes/received", "bytes/received", traffic, Count::kReceivedBytes);
  put_both("bytes/sent", "bytes/sent", traffic, Count::kSentBytes);
  put_both("messages/received", "messages/received", traffic, Count::kPublish);
  put_both("messages/sent", "messages/sent", traffic, kAllDeliveries);
  put_both("publish/messages/received", "publish/received", traffic, Count::kPublish);
  put_both("publish/messages/sent", "publish/sent", traffic, kAllDeliveries);
  put_both("publish/messages/dropped", "publish/dropped", history.flow_of_total(totals.flow()),
           FlowCount::kOverflowed);
  put(values, "publish/bytes/received", totals.node.connection_totals.sizes.sum);
  put_loads(values, "connections", history.of(totals.node), NodeCount::kConnectionCreated);
}

mqtt::SysValues collect(BrokerContext& node, const History& history) {
  const BrokerTotals totals(node);
  mqtt::SysValues values;
  put(values, "version", fmt::format("leveret version {}", LEVERET_VERSION));
  put(values, "uptime",
      fmt::format("{} seconds", (node.clock().now_ms() - node.started_at) / 1000));
  put(values, "heap/current", totals.node.counts[NodeCount::kMemory]);
  put_clients(values, node);
  put_stored(values, node, totals.queues.state);
  put_traffic(values, totals, history);
  return values;
}

}  // namespace
}  // namespace sys_values

SysSampler::SysSampler(BrokerContext& node, const History& history)
    : node_(node), history_(history) {
  node.loops.control().add_part<mqtt::SysSource>().request =
      std::bind_front(&SysSampler::request, this);
}

void SysSampler::request(mqtt::SysSource::Sampled then) {
  worker_.post([this, begun = samples_begun_.load(), then = std::move(then)] {
    if (begun == samples_begun_) sample();
    then(latest_);
  });
}

void SysSampler::sample() {
  ++samples_begun_;
  latest_.reset();
  try {
    latest_ = std::make_shared<mqtt::SysValues>(sys_values::collect(node_, history_));
  } catch (const std::exception& error) {
    if (node_.loops.ended()) return;
    log_of(LogArea::kConnection).warn("an update of the $SYS topics is skipped: {}", error.what());
  }
}

}  // namespace leveret::server
