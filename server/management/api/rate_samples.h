#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/management/api/call.h"

namespace leveret::server {

// Writes counts in RabbitMQ's format: the value as "x", and its rate in "x_details". The details
// include samples if the request has an age and an increment, such as lengths_age and lengths_incr.
// With chart=SECONDS they include a "chart" of levels or rates, at the finest resolution that is
// stored for that period.
class Rates {
 public:
  explicit Rates(const Call& call);

  // Writes "message_stats". Without `always`, it is left out if no message was counted.
  void message_stats(JsonWriter& out, const Trend& trend, bool always = false) const;
  // `flow` has FlowCounts, here and in the next two functions.
  void exchange_stats(JsonWriter& out, const Trend& trend, const Trend& flow) const;
  // Writes "drops" for a queue.
  void drops(JsonWriter& out, const Trend& flow) const;
  // Writes "drops" and "flow" for a sum of queues and exchanges.
  void flow_totals(JsonWriter& out, const Trend& flow) const;
  void depths(JsonWriter& out, const Trend& trend) const;
  void bytes(JsonWriter& out, const Trend& trend) const;
  void churn(JsonWriter& out, const Trend& trend) const;
  void resources(JsonWriter& out, const Trend& trend) const;

 private:
  struct Window {
    std::int64_t step_ms = 0;
    std::int64_t steps = 0;  // 0: no samples
  };
  // Each name ends with "_details". The value is written under the name without that suffix.
  using Named = std::initializer_list<std::pair<std::string_view, CountSelector>>;
  enum class Kind : std::uint8_t { kCounter, kLevel };

  static Window window(const Call& call, const std::string& name);
  void write(JsonWriter& out, const Trend& trend, Window window, Kind kind, Named selectors) const;
  void write_chart(JsonWriter& out, const Trend& trend, Kind kind, CountSelector selector) const;
  static void write_samples(JsonWriter& out, const Trend& trend, Window window,
                            CountSelector selector);

  const Window messages_, lengths_, data_, node_;
  const std::int64_t chart_ms_;  // 0: none
};

// Writes "idle_since" if the counts have not changed since the last sample.
void write_idle(JsonWriter& out, const Trend& trend);

}  // namespace leveret::server
