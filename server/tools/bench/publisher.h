#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/bench/client.h"
#include "server/tools/bench/event_loop.h"
#include "server/tools/bench/histogram.h"

namespace leveret::bench {

// What the beginning of a body is set to when it is sent.
enum class Stamp : std::uint8_t { kNone, kTime, kNumber };

// One connection that publishes messages of one size to one route, as many as its window of
// unconfirmed ones and its limit allow. Messages are written out of a batch that was built once.
class Publisher final : public Endpoint {
 public:
  static constexpr std::uint64_t kNoLimit = std::numeric_limits<std::uint64_t>::max();

  struct Settings {
    std::string exchange;
    std::string routing_key;
    std::size_t size = 16;
    bool persistent = false;
    std::uint64_t window = 0;  // 0: no confirms
    Stamp stamp = Stamp::kNone;
    std::uint64_t first = 0;  // number
    std::uint64_t limit = kNoLimit;
  };
  Publisher(const Options& options, const Settings& settings);

  int socket() const override { return client_.socket(); }
  void on_readable() override;
  bool write() override;

  // Sends one message with this time in it, and behind it, if there is room, the time now; whatever
  // window and limit say. Blocks, until `stop`.
  void publish(std::uint64_t time_ns, const std::atomic<bool>& stop);
  void set_limit(std::uint64_t limit) { settings_.limit = limit; }
  // Where latencies of confirms go while `measuring`; null: nowhere.
  void record(Histogram* histogram, const std::atomic<bool>* measuring) {
    histogram_ = histogram;
    measuring_ = measuring;
  }

  // Any thread.
  std::uint64_t sent() const { return sent_.load(std::memory_order_relaxed); }
  std::uint64_t confirmed() const { return confirmed_.load(std::memory_order_relaxed); }
  std::uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }
  // All messages up to this one are confirmed.
  std::uint64_t confirmed_up_to() const { return oldest_.load(std::memory_order_relaxed) - 1; }

 private:
  void build_batch(std::size_t write_bytes);
  std::uint64_t allowed() const;
  void stamp(std::uint64_t count, std::uint64_t time);
  void put_u64(std::size_t message, std::size_t body_offset, std::uint64_t value);
  void on_confirm(std::string_view arguments, bool accepted);
  void settle(std::uint64_t tag, std::uint64_t now, bool accepted);

  Client client_;
  Settings settings_;
  std::string batch_;
  std::size_t message_bytes_ = 0;  // of one message in it
  std::size_t body_at_ = 0;        // in a message
  std::uint64_t batch_count_ = 0;
  std::uint64_t noise_hash_ = 0;
  std::string_view pending_;          // of the batch
  std::vector<std::uint64_t> times_;  // by tag; 0: not under way
  std::atomic<std::uint64_t> sent_{0};
  std::atomic<std::uint64_t> confirmed_{0};
  std::atomic<std::uint64_t> refused_{0};
  std::atomic<std::uint64_t> oldest_{1};  // tag of the oldest message that is not confirmed
  Histogram* histogram_ = nullptr;
  const std::atomic<bool>* measuring_ = nullptr;
};

}  // namespace leveret::bench
