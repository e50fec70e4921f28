#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace leveret::bench {

enum class Mode : std::uint8_t {
  kThroughput,
  kConfirms,
  kChannelConfirms,
  kLatency,
  kFill,
  kDrain,
  kFanout,
  kConnections,
  kQueues,
  kConnectionChurn,
  kChannelChurn,
  kDeclareChurn,
  kMixed,
  kEcho,
  kFdatasync,
};

enum class AckMode : std::uint8_t { kNone, kEach, kMultiple };

// The command line. What is not set has a default that depends on the mode.
struct Options {
  Mode mode = Mode::kThroughput;
  bool help = false;
  bool json = false;

  std::string host = "127.0.0.1";
  std::uint16_t port = 5672;
  std::string user = "guest";
  std::string password = "guest";
  std::string vhost = "/";
  int pid = 0;  // of the broker; 0: not measured
  int timeout_seconds = 60;

  std::uint64_t pairs = 1;
  std::optional<std::uint64_t> publishers;
  std::optional<std::uint64_t> consumers;
  std::optional<std::uint64_t> queues;
  std::size_t size = 16;
  bool persistent = false;
  bool write_each = false;
  std::optional<std::uint64_t> offset;
  std::optional<std::uint64_t> confirms;  // in flight for each publisher; 0: no confirms
  std::uint16_t prefetch = 0;
  std::optional<AckMode> ack;
  std::uint64_t seconds = 5;
  std::uint64_t warmup_seconds = 1;
  std::optional<std::uint64_t> messages;  // instead of seconds
  std::uint64_t rate = 1000;
  std::string queue = "leveret-bench";
  std::uint64_t first = 0;  // sequence number of the first message
  bool first_given = false;
  std::optional<std::uint64_t> connections;
  std::uint64_t bindings = 1;  // of each queue
  std::string exchange_type = "direct";
  bool hold = false;
  std::string directory = ".";
  std::string allocation = "append";
};

// Throws OptionError.
Options parse_options(int argc, const char* const* argv);
const char* help_text();
const char* mode_name(Mode mode);

}  // namespace leveret::bench
