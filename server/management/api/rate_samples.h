#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/management/api/call.h"

namespace leveret::server {

// Writes counts as RabbitMQ does: "x", and "x_details" with the rate, and with samples if the
// request has an age and a step for them, such as lengths_age and lengths_incr. With chart=SECONDS
// each has a "chart": levels, or rates, in the finest steps that are kept so far back.
class Rates {
 public:
  explicit Rates(const Call& call);

  // "message_stats", unless nothing has happened and it may be left out.
  void message_stats(JsonWriter& out, const Trend& trend, bool always = false) const;
  void exchange_stats(JsonWriter& out, const Trend& trend) const;
  void depths(JsonWriter& out, const Trend& trend) const;
  void bytes(JsonWriter& out, const Trend& trend) const;
  void churn(JsonWriter& out, const Trend& trend) const;
  void resources(JsonWriter& out, const Trend& trend) const;

 private:
  struct Window {
    std::int64_t step_ms = 0;
    std::int64_t steps = 0;  // 0: no samples
  };
  // Names end with _details.
  using Named = std::initializer_list<std::pair<std::string_view, Figure>>;
  enum class Kind : std::uint8_t { kCounter, kLevel };

  static Window window(const Call& call, const std::string& name);
  void write(JsonWriter& out, const Trend& trend, Window window, Kind kind, Named figures) const;
  void write_chart(JsonWriter& out, const Trend& trend, Kind kind, Figure figure) const;
  static void write_samples(JsonWriter& out, const Trend& trend, Window window, Figure figure);

  const Window messages_, lengths_, data_, node_;
  const std::int64_t chart_ms_;  // 0: none
};

// "idle_since", if it is idle.
void write_idle(JsonWriter& out, const Trend& trend);

}  // namespace leveret::server
