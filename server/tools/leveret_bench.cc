// A load generator for any AMQP 0-9-1 broker, which measures it from outside. See --help.

#include <cstdio>
#include <exception>
#include <sys/resource.h>

#include "protocol/base/command_line.h"
#include "server/tools/bench/modes.h"
#include "server/tools/bench/options.h"
#include "server/tools/bench/report.h"

namespace {

using namespace leveret::bench;

constexpr int kUsageError = 2;

// Each connection takes a descriptor.
void raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

void run(const Options& options, Report* report) {
  switch (options.mode) {
    case Mode::kThroughput:
    case Mode::kConfirms:
      return run_throughput(options, report);
    case Mode::kLatency:
      return run_latency(options, report);
    case Mode::kFill:
      return run_fill(options, report);
    case Mode::kDrain:
      return run_drain(options, report);
    case Mode::kFanout:
      return run_fanout(options, report);
    case Mode::kConnections:
      return run_connections(options, report);
    case Mode::kQueues:
      return run_queues(options, report);
    case Mode::kConnectionChurn:
      return run_connection_churn(options, report);
    case Mode::kChannelChurn:
      return run_channel_churn(options, report);
    case Mode::kDeclareChurn:
      return run_declare_churn(options, report);
    case Mode::kMixed:
      return run_mixed(options, report);
    case Mode::kChannelConfirms:
      return run_channel_confirms(options, report);
    case Mode::kEcho:
      return run_echo(options, report);
    case Mode::kFdatasync:
      return run_fdatasync(options, report);
  }
}

}  // namespace

int main(int argc, char** argv) {
  Options options;
  try {
    options = parse_options(argc, argv);
  } catch (const leveret::OptionError& error) {
    std::fprintf(stderr, "leveret-bench: %s\nTry 'leveret-bench --help'.\n", error.what());
    return kUsageError;
  }
  if (options.help) {
    std::fputs(help_text(), stdout);
    return 0;
  }
  raise_descriptor_limit();
  Report report(mode_name(options.mode));
  try {
    run(options, &report);
  } catch (const std::exception& error) {
    report.fail(error.what());
    std::fprintf(stderr, "leveret-bench: %s\n", error.what());
  }
  report.print(options.json);
  return report.failed() ? 1 : 0;
}
