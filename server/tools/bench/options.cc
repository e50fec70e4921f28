#include "server/tools/bench/options.h"

#include <algorithm>
#include <limits>
#include <string_view>

#include "protocol/base/command_line.h"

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

AckMode parse_ack(CommandLine& line) {
  const std::string text = line.one_of({"none", "each", "multiple"});
  return text == "none" ? AckMode::kNone : text == "each" ? AckMode::kEach : AckMode::kMultiple;
}

void read_option(CommandLine& line, Options& options) {
  constexpr std::uint64_t kMany = 1'000'000;
  constexpr std::uint64_t kAny = std::numeric_limits<std::int64_t>::max();
  const auto set = []<typename T>(T& member, const auto& value) { member = static_cast<T>(value); };
  const std::string& flag = line.argument();
  if (flag == "--help" || flag == "-h") return set(options.help, true);
  if (flag == "--json") return set(options.json, true);
  if (flag == "--write-each") return set(options.write_each, true);
  if (flag == "--persistent") return set(options.persistent, true);
  if (flag == "--hold") return set(options.hold, true);
  const std::string name = line.name();
  if (name == "--host") return set(options.host, line.value());
  if (name == "--port") return set(options.port, line.number(1, 65535));
  if (name == "--user") return set(options.user, line.value());
  if (name == "--password") return set(options.password, line.value());
  if (name == "--vhost") return set(options.vhost, line.value());
  if (name == "--pid") return set(options.pid, line.number(1, std::numeric_limits<int>::max()));
  if (name == "--timeout") return set(options.timeout_seconds, line.number(1, kMany));
  if (name == "--pairs") return set(options.pairs, line.number(1, kMany));
  if (name == "--publishers") return set(options.publishers, line.number(0, kMany));
  if (name == "--consumers") return set(options.consumers, line.number(0, kMany));
  if (name == "--queues") return set(options.queues, line.number(1, kMany));
  if (name == "--size") return set(options.size, line.number(0, 512u << 20));
  if (name == "--confirms") return set(options.confirms, line.number(0, kMany));
  if (name == "--prefetch") return set(options.prefetch, line.number(0, 65535));
  if (name == "--seconds") return set(options.seconds, line.number(1, kMany));
  if (name == "--warmup") return set(options.warmup_seconds, line.number(0, kMany));
  if (name == "--messages") return set(options.messages, line.number(1, kAny));
  if (name == "--rate") return set(options.rate, line.number(1, 100 * kMany));
  if (name == "--queue") return set(options.queue, line.value());
  if (name == "--offset") return set(options.offset, line.number(0, kAny));
  if (name == "--connections") return set(options.connections, line.number(1, kMany));
  if (name == "--bindings") return set(options.bindings, line.number(0, kMany));
  if (name == "--directory") return set(options.directory, line.value());
  if (name == "--ack") return set(options.ack, parse_ack(line));
  if (name == "--exchange-type")
    return set(options.exchange_type, line.one_of({"direct", "topic", "fanout"}));
  if (name == "--allocation")
    return set(options.allocation, line.one_of({"append", "fallocate", "zeros"}));
  if (name != "--first") throw OptionError("there is no option '" + name + "'");
  options.first = line.number(0, kAny);
  options.first_given = true;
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
  CommandLine line({argv + std::min(argc, 1), argv + argc});
  if (argc > 1 && argv[1][0] != '-' && line.next()) {
    const auto* mode =
        std::ranges::find_if(kModes, [&](auto& it) { return it.first == line.argument(); });
    if (mode == std::end(kModes)) throw OptionError("there is no mode '" + line.argument() + "'");
    options.mode = mode->second;
  }
  while (line.next()) read_option(line, options);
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
