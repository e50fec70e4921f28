#include "server/tools/bench/options.h"

#include <charconv>
#include <functional>
#include <limits>
#include <map>
#include <string_view>

#include "server/tools/bench/error.h"

namespace leveret::bench {
namespace {

constexpr std::pair<std::string_view, Mode> kModes[] = {
    {"throughput", Mode::kThroughput},
    {"confirms", Mode::kConfirms},
    {"channel-confirms", Mode::kChannelConfirms},
    {"latency", Mode::kLatency},
    {"fill", Mode::kFill},
    {"drain", Mode::kDrain},
    {"fanout", Mode::kFanout},
    {"connections", Mode::kConnections},
    {"queues", Mode::kQueues},
    {"connection-churn", Mode::kConnectionChurn},
    {"channel-churn", Mode::kChannelChurn},
    {"declare-churn", Mode::kDeclareChurn},
    {"mixed", Mode::kMixed},
    {"echo", Mode::kEcho},
    {"fdatasync", Mode::kFdatasync},
};

std::uint64_t parse_number(std::string_view option, std::string_view text, std::uint64_t min,
                           std::uint64_t max) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value < min || value > max) {
    throw BenchError(std::string(option) + ": '" + std::string(text) + "' is not a number from " +
                     std::to_string(min) + " to " + std::to_string(max));
  }
  return value;
}

AckMode parse_ack(std::string_view text) {
  if (text == "none") return AckMode::kNone;
  if (text == "each") return AckMode::kEach;
  if (text == "multiple") return AckMode::kMultiple;
  throw BenchError("--ack: '" + std::string(text) + "' is not one of none, each, multiple");
}

std::string parse_exchange_type(std::string_view text) {
  if (text == "direct" || text == "topic" || text == "fanout") return std::string(text);
  throw BenchError("--exchange-type: '" + std::string(text) +
                   "' is not one of direct, topic, fanout");
}

std::string parse_allocation(std::string_view text) {
  if (text == "append" || text == "fallocate" || text == "zeros") return std::string(text);
  throw BenchError("--allocation: '" + std::string(text) +
                   "' is not one of append, fallocate, zeros");
}

// What an option does with its value.
using Setter = std::function<void(Options&, std::string_view name, std::string_view value)>;

template <typename T>
Setter number(T Options::*member, std::uint64_t min, std::uint64_t max) {
  return [=](Options& options, std::string_view name, std::string_view value) {
    options.*member = static_cast<T>(parse_number(name, value, min, max));
  };
}

Setter maybe_number(std::optional<std::uint64_t> Options::*member, std::uint64_t min,
                    std::uint64_t max) {
  return [=](Options& options, std::string_view name, std::string_view value) {
    options.*member = parse_number(name, value, min, max);
  };
}

Setter text(std::string Options::*member) {
  return
      [=](Options& options, std::string_view, std::string_view value) { options.*member = value; };
}

const std::map<std::string_view, Setter>& setters() {
  constexpr std::uint64_t kMany = 1'000'000;
  constexpr std::uint64_t kAny = std::numeric_limits<std::int64_t>::max();
  static const std::map<std::string_view, Setter> kSetters = {
      {"--host", text(&Options::host)},
      {"--port", number(&Options::port, 1, 65535)},
      {"--user", text(&Options::user)},
      {"--password", text(&Options::password)},
      {"--vhost", text(&Options::vhost)},
      {"--pid", number(&Options::pid, 1, std::numeric_limits<int>::max())},
      {"--timeout", number(&Options::timeout_seconds, 1, kMany)},
      {"--pairs", number(&Options::pairs, 1, kMany)},
      {"--publishers", maybe_number(&Options::publishers, 0, kMany)},
      {"--consumers", maybe_number(&Options::consumers, 0, kMany)},
      {"--queues", maybe_number(&Options::queues, 1, kMany)},
      {"--size", number(&Options::size, 0, 512u << 20)},
      {"--confirms", maybe_number(&Options::confirms, 0, kMany)},
      {"--prefetch", number(&Options::prefetch, 0, 65535)},
      {"--ack", [](Options& options, auto, auto value) { options.ack = parse_ack(value); }},
      {"--seconds", number(&Options::seconds, 1, kMany)},
      {"--warmup", number(&Options::warmup_seconds, 0, kMany)},
      {"--messages", maybe_number(&Options::messages, 1, kAny)},
      {"--rate", number(&Options::rate, 1, 100 * kMany)},
      {"--queue", text(&Options::queue)},
      {"--offset", maybe_number(&Options::offset, 0, kAny)},
      {"--first",
       [](Options& options, auto name, auto value) {
         options.first = parse_number(name, value, 0, kAny);
         options.first_given = true;
       }},
      {"--connections", maybe_number(&Options::connections, 1, kMany)},
      {"--bindings", number(&Options::bindings, 0, kMany)},
      {"--exchange-type", [](Options& options, auto,
                             auto value) { options.exchange_type = parse_exchange_type(value); }},
      {"--directory", text(&Options::directory)},
      {"--allocation",
       [](Options& options, auto, auto value) { options.allocation = parse_allocation(value); }},
  };
  return kSetters;
}

}  // namespace

const char* mode_name(Mode mode) {
  for (const auto& [name, value] : kModes) {
    if (value == mode) return name.data();
  }
  return "";
}

Options parse_options(int argc, const char* const* argv) {
  Options options;
  int at = 1;
  if (at < argc && argv[at][0] != '-') {
    const std::string_view wanted = argv[at++];
    bool found = false;
    for (const auto& [name, mode] : kModes) {
      if (name != wanted) continue;
      options.mode = mode;
      found = true;
    }
    if (!found) throw BenchError("there is no mode '" + std::string(wanted) + "'");
  }
  while (at < argc) {
    std::string_view name = argv[at++];
    if (name == "--help" || name == "-h") {
      options.help = true;
    } else if (name == "--json") {
      options.json = true;
    } else if (name == "--write-each") {
      options.write_each = true;
    } else if (name == "--persistent") {
      options.persistent = true;
    } else if (name == "--hold") {
      options.hold = true;
    } else {
      const auto equals = name.find('=');
      const std::string_view key = name.substr(0, equals);
      const auto setter = setters().find(key);
      if (setter == setters().end()) {
        throw BenchError("there is no option '" + std::string(key) + "'");
      }
      if (equals == std::string_view::npos && at == argc) {
        throw BenchError(std::string(key) + " needs a value");
      }
      const std::string_view value =
          equals == std::string_view::npos ? argv[at++] : name.substr(equals + 1);
      setter->second(options, key, value);
    }
  }
  return options;
}

const char* help_text() {
  return R"(Usage: leveret-bench [MODE] [OPTION...]     loads an AMQP 0-9-1 broker and measures it

Modes:
  throughput    publishers and consumers at full speed (the default)
  confirms      publishers that wait for confirms, without consumers: rate and confirm latency
  channel-confirms  the same with one message in flight each, but --publishers are channels of
                --connections, as the threads of an application are
  latency       publishes at a fixed rate and measures the time to the consumer, counted from when
                each message was due, so that a stalled broker does not hide its stall
  fill          publishes numbered persistent messages to a durable queue
  drain         consumes what fill published: checks order and bodies, counts redeliveries
  fanout        one message to many queues, again and again
  mixed         publishers of three sizes, persistent with confirms and transient, a topic exchange,
                consumers of each kind, basic.get, and a queue that comes and goes, all at once
  connections   opens many connections with one channel and one queue each
  queues        declares many queues, then binds them, without awaiting each answer
  connection-churn, channel-churn, declare-churn
                connects, logs in, opens a channel and closes; closes and opens a channel; declares
                a queue, binds, unbinds and deletes it: again and again, awaiting each answer
  echo          no broker: sends what --publishers and a broker say to each other with one message
                in flight each, and nothing else: what this host's TCP allows at most
  fdatasync     no broker: writes and fdatasyncs a file in turn, what a confirm costs at least

Broker:
  --host H --port N             127.0.0.1, 5672
  --user U --password P --vhost V   guest, guest, /
  --pid N                       process id of a broker on this host: its CPU time and memory
  --timeout S                   without progress for S seconds (60) give up with exit code 1

Load:
  --pairs N         throughput: N publishers, consumers and queues (1)
  --publishers N    connections that publish (--pairs; confirms, latency: 1)
  --consumers N     connections that consume (--pairs; latency, fanout: 1)
  --queues N        queues, taken by publishers and consumers in turn (as many as the larger of the
                    two; confirms: one for each publisher up to 16; fanout: 100; queues: 10000)
  --size BYTES      of a body (16; at least 8 in latency and fanout, 16 in fill)
  --offset N        consumers read a stream from that offset on
  --write-each      one write for each publish and acknowledgement, as stock clients do
  --persistent      durable queues and persistent messages (always so in fill)
  --confirms N      messages unconfirmed at most for each publisher; 0: no confirms (0; confirms: 1,
                    fill: 10000; fanout: messages under way at most, 16)
  --prefetch N      0: no limit (drain: 5000)
  --ack A           none, each, or multiple: one for what a read brought (none; drain: multiple)
  --seconds N       to measure (5), after --warmup N (1)
  --messages N      measures this many messages instead, without warm-up; drain: as many as the
                    queue holds
  --rate N          latency: messages a second, all publishers together (1000)
  --queue NAME      name, or prefix of the names, of queues (leveret-bench)
  --first N         fill: number of the first message (0); drain: as expected (any)
  --connections N   connections: how many (1000); channel-confirms: that publishers share (1);
                    churn: how many at once (8); queues: that declare, side by side (1)
  --bindings N      queues: of each queue (1), to one exchange
  --exchange-type T queues: direct, topic or fanout (direct)
  --hold            connections, queues: keeps all of them until SIGINT or the end of the input
  --directory D     fdatasync: where to write (.)
  --allocation A    fdatasync: append to the file, or write into one that was allocated before with
                    fallocate, or with zeros (append)

  --json            one JSON object instead of lines
  --help            print this and exit

Exit code 1: an error, a lost, damaged or misplaced message, or a refused publish.
)";
}

}  // namespace leveret::bench
