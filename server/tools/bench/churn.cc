#include "server/tools/bench/churn.h"

#include "server/tools/bench/broker_process.h"
#include "server/tools/bench/now.h"

namespace leveret::bench {
namespace {

constexpr std::uint64_t kChurnConnections = 8;

}  // namespace

Churn::Churn(const Options& options) : options_(options) {
  for (std::uint64_t i = 0; i < options.connections.value_or(kChurnConnections); ++i) {
    lanes_.push_back(std::make_unique<Lane>());
  }
}

void Churn::done(std::uint64_t connection, std::uint64_t cycle_ns) {
  Lane& lane = *lanes_[connection];
  if (measuring_) lane.latency.add(cycle_ns);
  lane.count.store(lane.count.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
}

std::uint64_t Churn::count() const {
  std::uint64_t sum = 0;
  for (const auto& lane : lanes_) sum += lane->count.load(std::memory_order_relaxed);
  return sum;
}

void Churn::measure(Workers* workers, Report* report) {
  const auto progress = [this] { return count(); };
  BrokerProcess broker(options_.pid);
  workers->wait_for_seconds(options_.warmup_seconds, progress);
  broker.start();
  measuring_ = true;
  const std::uint64_t begin = now_ns();
  const std::uint64_t before = count();
  workers->wait_for_seconds(options_.seconds, progress);
  const std::uint64_t cycles = count() - before;
  const double seconds = static_cast<double>(now_ns() - begin) / kSecondNs;
  measuring_ = false;
  broker.stop();
  workers->finish();
  Histogram latency;
  for (const auto& lane : lanes_) latency.merge(lane->latency);
  report->add("connections", connections());
  report->add("seconds", seconds, 3);
  report->add("cycles", cycles);
  report->add("cycles_per_s", static_cast<double>(cycles) / seconds, 0);
  report->add_latency("cycle", latency);
  broker.report(report, cycles);
}

}  // namespace leveret::bench
