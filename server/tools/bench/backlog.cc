#include <atomic>
#include <string>

#include "server/tools/bench/body.h"
#include "server/tools/bench/broker_process.h"
#include "server/tools/bench/consumer.h"
#include "server/tools/bench/error.h"
#include "server/tools/bench/modes.h"
#include "server/tools/bench/now.h"
#include "server/tools/bench/publisher.h"
#include "server/tools/bench/topology.h"
#include "server/tools/bench/workers.h"

// fill and drain: a deep queue, and whether it comes back as it went in.
namespace leveret::bench {
namespace {

constexpr std::uint64_t kFillWindow = 10'000;
constexpr std::uint64_t kFillMessages = 1'000'000;
constexpr std::uint16_t kDrainPrefetch = 5000;

void add_rate(Report* report, std::uint64_t messages, std::size_t size, std::uint64_t ns) {
  const double seconds = static_cast<double>(ns) / kSecondNs;
  const double rate = static_cast<double>(messages) / seconds;
  report->add("seconds", seconds, 3);
  report->add("messages_per_s", rate, 0);
  report->add("mib_per_s", rate * static_cast<double>(size) / (1 << 20), 1);
}

// What of a queue's messages is not as it should be.
class OrderCheck {
 public:
  explicit OrderCheck(const Options& options) : any_first_(!options.first_given) {
    next_ = options.first;
  }

  void add(std::string_view body, bool redelivered) {
    bytes_ += body.size();
    const CheckedBody checked = check_body(body);
    if (!checked.sound) {
      ++damaged_;
      return;
    }
    if (any_first_) next_ = checked.number;
    if (std::exchange(any_first_, false)) first_ = checked.number;
    if (checked.number > next_) missing_ += checked.number - next_;
    if (checked.number < next_) {
      ++misplaced_;
      if (!redelivered) ++misplaced_anew_;
      return;
    }
    next_ = checked.number + 1;
  }

  void report(Report* report) const {
    report->add("first_number", first_);
    report->add("next_number", next_);
    report->add("missing", missing_);
    report->add("misplaced", misplaced_);
    report->add("misplaced_not_redelivered", misplaced_anew_);
    report->add("damaged", damaged_);
    if (missing_ + misplaced_ + damaged_ > 0) {
      report->fail("messages are missing, misplaced or damaged");
    }
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  bool any_first_;
  std::uint64_t first_ = 0;
  std::uint64_t next_ = 0;
  std::uint64_t missing_ = 0;         // skipped numbers
  std::uint64_t misplaced_ = 0;       // numbers that are not greater than all before
  std::uint64_t misplaced_anew_ = 0;  // of these, those not marked as redelivered
  std::uint64_t damaged_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace

void run_fill(const Options& options, Report* report) {
  if (options.size < kNumberedBytesMin) {
    throw BenchError("fill: --size must be at least " + std::to_string(kNumberedBytesMin));
  }
  std::uint64_t before = 0;
  {
    Client client(options);
    before = declare_queue(client, options.queue, {.durable = true});
  }
  Publisher::Settings settings;
  settings.routing_key = options.queue;
  settings.size = options.size;
  settings.persistent = true;
  settings.window = options.confirms.value_or(kFillWindow);
  if (settings.window == 0) throw BenchError("fill: --confirms must be at least 1");
  settings.stamp = Stamp::kNumber;
  settings.first = options.first;
  settings.limit = options.messages.value_or(kFillMessages);
  Publisher publisher(options, settings);
  Histogram latency;
  const std::atomic<bool> measuring{true};
  publisher.record(&latency, &measuring);
  EventLoop loop;
  loop.add(publisher);

  report->add("queue", options.queue);
  report->add("queue_held_before", before);
  report->add("size_bytes", options.size);
  BrokerProcess broker(options.pid);
  broker.start();
  Workers workers(options.timeout_seconds);
  const std::uint64_t begin = now_ns();
  std::atomic<std::uint64_t> end{0};
  std::string error;
  try {
    workers.start([&] {
      loop.run(workers.stop(), [&] {
        if (publisher.confirmed() >= settings.limit && end == 0) end = now_ns();
      });
    });
    workers.wait([&] { return end != 0; }, [&] { return publisher.confirmed(); });
    workers.finish();
  } catch (const BenchError& caught) {
    error = caught.what();
  }
  if (end == 0) end = now_ns();
  broker.stop();
  report->add("sent", publisher.sent());
  report->add("confirmed", publisher.confirmed());
  report->add("confirmed_without_gap", publisher.confirmed_up_to());
  report->add("refused", publisher.refused());
  add_rate(report, publisher.confirmed(), options.size, end - begin);
  report->add_latency("confirm", latency);
  broker.report(report, publisher.confirmed());
  if (!error.empty()) throw BenchError(error);
  if (publisher.refused() > 0) report->fail("the broker refused messages");
}

void run_drain(const Options& options, Report* report) {
  std::uint64_t wanted = 0;
  {
    Client client(options);
    const std::uint64_t ready = count_messages(client, options.queue);
    wanted = options.messages.value_or(ready);
    if (wanted < ready && options.ack == AckMode::kNone && !options.offset) {
      throw BenchError("drain: --ack none would remove more than --messages. Use --ack multiple.");
    }
  }
  report->add("queue", options.queue);
  report->add("wanted", wanted);
  if (wanted == 0) return;
  Options own = options;
  if (own.prefetch == 0) own.prefetch = kDrainPrefetch;
  OrderCheck check(options);
  Consumer consumer(own, options.ack.value_or(AckMode::kMultiple),
                    [&](std::string_view body, bool redelivered) { check.add(body, redelivered); });
  // What the broker sends beyond the wanted number goes back to the queue unseen.
  consumer.stop_after(wanted);
  BrokerProcess broker(options.pid);
  broker.start();
  const std::uint64_t begin = now_ns();
  consumer.consume(options.queue);
  consumer.begin();
  EventLoop loop;
  loop.add(consumer);
  Workers workers(options.timeout_seconds);
  std::atomic<std::uint64_t> end{0};
  std::string error;
  try {
    workers.start([&] {
      loop.run(workers.stop(), [&] {
        if (consumer.received() >= wanted && end == 0) end = now_ns();
      });
    });
    workers.wait([&] { return end != 0; }, [&] { return consumer.received(); });
    workers.finish();
    consumer.client().close();
  } catch (const BenchError& caught) {
    error = caught.what();
  }
  if (end == 0) end = now_ns();
  broker.stop();
  report->add("received", consumer.received());
  report->add("redelivered", consumer.redelivered());
  check.report(report);
  add_rate(report, consumer.received(),
           check.bytes() / std::max<std::uint64_t>(consumer.received(), 1), end - begin);
  broker.report(report, consumer.received());
  if (!error.empty()) throw BenchError(error);
}

}  // namespace leveret::bench
