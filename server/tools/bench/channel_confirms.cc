#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "protocol/frame_encoder.h"
#include "protocol/properties.h"
#include "server/tools/bench/body.h"
#include "server/tools/bench/broker_process.h"
#include "server/tools/bench/error.h"
#include "server/tools/bench/event_loop.h"
#include "server/tools/bench/modes.h"
#include "server/tools/bench/now.h"
#include "server/tools/bench/topology.h"
#include "server/tools/bench/workers.h"

// channel-confirms: publishers that share connections, as the threads of an application do. Each
// has a channel of its own and one message in flight, and writes it by itself.
namespace leveret::bench {
namespace {

constexpr std::uint64_t kChannelQueues = 16;
// What RabbitMQ allows a connection unless it is told otherwise.
constexpr std::uint64_t kChannelsMost = 2047;

// One connection and its publishers.
class Publishers final : public Endpoint {
 public:
  Publishers(const Options& options, std::uint64_t count, const std::atomic<bool>& measuring)
      : client_(options, static_cast<std::uint16_t>(count)), measuring_(measuring) {
    for (std::uint64_t i = 0; i < count; ++i) {
      const ChannelId channel(static_cast<std::uint16_t>(i + 1));
      if (channel != Client::kChannel) {
        protocol::write_method(client_.output(), channel, protocol::ChannelOpen{});
        client_.flush();
        client_.await<protocol::ChannelOpenOk>();
      }
      protocol::write_method(client_.output(), channel, protocol::ConfirmSelect{});
      client_.flush();
      client_.await<protocol::ConfirmSelectOk>();
      messages_.push_back({message(options, channel, i), 0});
      ready_.push_back(i);
    }
    client_.set_nonblocking();
  }

  int socket() const override { return client_.socket(); }
  void on_readable() override {
    if (!client_.read()) return;
    const std::uint64_t now = now_ns();
    client_.for_each_frame([&](const protocol::Frame& frame) {
      const std::uint32_t method = method_of(frame);
      const bool refused = method == kMethod<protocol::BasicNack>;
      if (!refused && method != kMethod<protocol::BasicAck>) return;
      const std::uint64_t index = frame.channel.value - 1u;
      if (measuring_) latency_.add(now - messages_[index].sent_at);
      ready_.push_back(index);
      confirmed_.store(confirmed_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
      refused_ |= refused;
    });
  }
  bool write() override {
    while (!ready_.empty() || !pending_.empty()) {
      if (pending_.empty()) {
        Message& next = messages_[ready_.back()];
        ready_.pop_back();
        next.sent_at = now_ns();
        pending_ = next.bytes;
      }
      const std::size_t taken = client_.write_some(pending_);
      if (taken == 0) return true;
      pending_.remove_prefix(taken);
    }
    return false;
  }

  // Any thread.
  std::uint64_t confirmed() const { return confirmed_.load(std::memory_order_relaxed); }
  // After the run.
  const Histogram& latency() const { return latency_; }
  bool refused() const { return refused_; }

 private:
  struct Message {
    std::string bytes;
    std::uint64_t sent_at;
  };

  static std::string message(const Options& options, ChannelId channel, std::uint64_t number) {
    constexpr std::uint8_t kPersistent = 2;
    protocol::BasicProperties properties;
    if (options.persistent) properties.delivery_mode = kPersistent;
    const std::string queue = options.queue + "-" + std::to_string(number % kChannelQueues);
    protocol::BasicPublish method;
    method.routing_key = queue;
    Buffer out;
    protocol::write_method(out, channel, method);
    protocol::write_content_header(out, channel, options.size, encode_properties(properties));
    protocol::write_body(out, channel, make_body(options.size), Client::kFrameMax);
    return std::string(out.view());
  }

  Client client_;
  const std::atomic<bool>& measuring_;
  std::vector<Message> messages_;     // by channel
  std::vector<std::uint64_t> ready_;  // whose turn it is to publish
  std::string_view pending_;
  std::atomic<std::uint64_t> confirmed_{0};
  Histogram latency_;
  bool refused_ = false;
};

}  // namespace

void run_channel_confirms(const Options& options, Report* report) {
  const std::uint64_t publishers = options.publishers.value_or(1);
  const std::uint64_t connections = options.connections.value_or(1);
  if (publishers < connections || publishers > connections * kChannelsMost) {
    throw BenchError("channel-confirms: --publishers must be 1 to " +
                     std::to_string(kChannelsMost) + " for each of the --connections");
  }
  Client control(options);
  const auto queue_name = [&](std::uint64_t i) { return options.queue + "-" + std::to_string(i); };
  for (std::uint64_t i = 0; i < kChannelQueues; ++i) {
    delete_queue(control, queue_name(i));
    declare_queue(control, queue_name(i), {.durable = options.persistent});
  }
  std::atomic<bool> measuring{false};
  std::vector<std::unique_ptr<Publishers>> all;
  EventLoop loop;
  for (std::uint64_t i = 0; i < connections; ++i) {
    const std::uint64_t count = publishers / connections + (i < publishers % connections ? 1 : 0);
    all.push_back(std::make_unique<Publishers>(options, count, measuring));
    loop.add(*all.back());
  }
  const auto confirmed = [&] {
    std::uint64_t sum = 0;
    for (const auto& each : all) sum += each->confirmed();
    return sum;
  };
  BrokerProcess broker(options.pid);
  Workers workers(options.timeout_seconds);
  workers.start([&] { loop.run(workers.stop()); });
  workers.wait_for_seconds(options.warmup_seconds, confirmed);
  broker.start();
  measuring = true;
  const std::uint64_t begin = now_ns();
  const std::uint64_t before = confirmed();
  workers.wait_for_seconds(options.seconds, confirmed);
  const std::uint64_t messages = confirmed() - before;
  const double seconds = static_cast<double>(now_ns() - begin) / kSecondNs;
  measuring = false;
  broker.stop();
  workers.finish();
  Histogram latency;
  bool refused = false;
  for (const auto& each : all) {
    latency.merge(each->latency());
    refused |= each->refused();
  }
  all.clear();
  for (std::uint64_t i = 0; i < kChannelQueues; ++i) delete_queue(control, queue_name(i));
  report->add("publishers", publishers);
  report->add("connections", connections);
  report->add("size_bytes", options.size);
  report->add("messages_per_s", static_cast<double>(messages) / seconds, 0);
  report->add_latency("confirm", latency);
  broker.report(report, messages);
  if (refused) report->fail("the broker refused messages");
}

}  // namespace leveret::bench
