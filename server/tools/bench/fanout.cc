#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "protocol/big_endian.h"
#include "server/tools/bench/broker_process.h"
#include "server/tools/bench/consumer.h"
#include "server/tools/bench/error.h"
#include "server/tools/bench/modes.h"
#include "server/tools/bench/now.h"
#include "server/tools/bench/publisher.h"
#include "server/tools/bench/topology.h"
#include "server/tools/bench/workers.h"

// fanout: one message to many queues. A few messages are under way at a time: the next one goes
// out when an earlier one has come out of all queues.
namespace leveret::bench {
namespace {

constexpr std::uint64_t kFanoutQueues = 100;
constexpr std::uint64_t kUnderWay = 16;
constexpr std::size_t kStampBytes = 8;

}  // namespace

void run_fanout(const Options& options, Report* report) {
  if (options.size < kStampBytes) throw BenchError("fanout: --size must be at least 8");
  const std::uint64_t queues = options.queues.value_or(kFanoutQueues);
  const std::uint64_t consumers = options.consumers.value_or(1);
  const std::uint64_t window = options.confirms.value_or(kUnderWay);
  if (consumers == 0 || window == 0) {
    throw BenchError("fanout: --consumers and --confirms must be at least 1");
  }
  const std::string exchange = options.queue + "-fanout";
  const auto queue_name = [&](std::uint64_t i) { return exchange + "-" + std::to_string(i); };
  Client control(options);
  delete_exchange(control, exchange);
  declare_exchange(control, exchange, "fanout");
  const std::uint64_t declare_begin = now_ns();
  for (std::uint64_t i = 0; i < queues; ++i) {
    delete_queue(control, queue_name(i));
    declare_queue(control, queue_name(i), {.durable = options.persistent});
    bind_queue(control, queue_name(i), exchange);
  }
  const std::uint64_t declare_ns = now_ns() - declare_begin;

  Histogram latency;
  std::atomic<bool> measuring{false};
  std::vector<std::unique_ptr<Consumer>> all;
  EventLoop loop;
  for (std::uint64_t i = 0; i < consumers; ++i) {
    all.push_back(std::make_unique<Consumer>(
        options, options.ack.value_or(AckMode::kNone), [&](std::string_view body, bool) {
          if (measuring) latency.add(now_ns() - protocol::load_u64(body.data()));
        }));
    for (std::uint64_t k = i; k < queues; k += consumers) all.back()->consume(queue_name(k));
    all.back()->begin();
    loop.add(*all.back());
  }
  const auto received = [&] {
    std::uint64_t sum = 0;
    for (const auto& consumer : all) sum += consumer->received();
    return sum;
  };
  Publisher::Settings settings;
  settings.exchange = exchange;
  settings.size = options.size;
  settings.persistent = options.persistent;
  settings.stamp = Stamp::kTime;
  settings.limit = window;
  Publisher publisher(options, settings);
  loop.add(publisher);
  report->add("queues", queues);
  report->add("consumers", consumers);
  report->add("size_bytes", options.size);
  report->add("under_way", window);
  report->add("declare_and_bind_ms_each",
              static_cast<double>(declare_ns) / 1e6 / static_cast<double>(queues), 3);

  BrokerProcess broker(options.pid);
  Workers workers(options.timeout_seconds);
  workers.start([&] {
    loop.run(workers.stop(), [&] {
      publisher.set_limit(received() / queues + window);
      loop.touch(publisher);
    });
  });
  workers.wait_for_seconds(options.warmup_seconds, received);
  broker.start();
  measuring = true;
  const std::uint64_t begin = now_ns();
  const std::uint64_t before = received();
  workers.wait_for_seconds(options.seconds, received);
  const std::uint64_t deliveries = received() - before;
  const double seconds = static_cast<double>(now_ns() - begin) / kSecondNs;
  broker.stop();
  workers.finish();
  for (std::uint64_t i = 0; i < queues; ++i) delete_queue(control, queue_name(i));
  delete_exchange(control, exchange);
  const double rate = static_cast<double>(deliveries) / seconds;
  report->add("deliveries_per_s", rate, 0);
  report->add("messages_per_s", rate / static_cast<double>(queues), 0);
  report->add_latency("latency", latency);
  broker.report(report, deliveries);
}

}  // namespace leveret::bench
