#include "server/management/api/rate_samples.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <fmt/chrono.h>
#include <stdexcept>
#include <vector>

namespace leveret::server {

Rates::Rates(const Call& call)
    : messages_(window(call, "msg_rates")),
      lengths_(window(call, "lengths")),
      data_(window(call, "data_rates")),
      node_(window(call, "node_stats")),
      chart_ms_(std::int64_t{1000} * whole_number<std::uint32_t>(call.query("chart")).value_or(0)) {
}

Rates::Window Rates::window(const Call& call, const std::string& name) {
  constexpr std::int64_t kStepsMax = 500;
  const std::int64_t age = whole_number<std::uint32_t>(call.query(name + "_age")).value_or(0);
  const std::int64_t step = whole_number<std::uint32_t>(call.query(name + "_incr")).value_or(0);
  if (step == 0) return {};
  if (age / step > kStepsMax)
    throw std::invalid_argument(name + "_age asks for more than 500 samples");
  return {step * 1000, age / step};
}

void Rates::write_samples(JsonWriter& out, const Trend& trend, Window window,
                          CountSelector selector) {
  // As in RabbitMQ, the timestamp of the current value is the end of the current step.
  const std::int64_t newest = (trend.now_ms / window.step_ms + 1) * window.step_ms;
  std::vector<std::pair<std::int64_t, std::int64_t>> samples;
  double sum = 0;
  for (std::int64_t i = 0; i <= window.steps; ++i) {
    const std::int64_t time = newest - i * window.step_ms;
    const std::int64_t value = trend.at(selector, time);
    samples.emplace_back(time, value);
    sum += static_cast<double>(value);
  }
  out.objects("samples", samples, [&](const auto& one) {
    out.field("sample", one.second).field("timestamp", one.first);
  });
  out.field("avg", sum / static_cast<double>(samples.size()));
  out.field("avg_rate", static_cast<double>(samples.front().second - samples.back().second) * 1000 /
                            static_cast<double>(window.steps * window.step_ms));
}

void Rates::write_chart(JsonWriter& out, const Trend& trend, Kind kind,
                        CountSelector selector) const {
  // The sample of the latest tick may not be stored yet.
  const std::int64_t until = trend.now_ms - 500;
  const std::int64_t span =
      std::min({chart_ms_, until - trend.created_ms, trend.tiers.back().span * kTickMs});
  const std::int64_t step =
      kTickMs *
      std::find_if(trend.tiers.begin(), trend.tiers.end(), [span](const Series::Tier& tier) {
        return tier.span * kTickMs >= span;
      })->step;
  // A rate needs the sample before it, which must lie within the tier, too.
  const std::int64_t first =
      ((until - span) / step + (span < until - trend.created_ms ? 2 : 1)) * step;
  out.field("first", first).field("step", step).field("now", trend.now_ms).array("values", [&] {
    for (std::int64_t time = first; time <= until; time += step) {
      const std::int64_t level = trend.at(selector, time);
      if (kind == Kind::kLevel) {
        out.value(level);
        continue;
      }
      const auto gain =
          static_cast<double>(std::max<std::int64_t>(level - trend.at(selector, time - step), 0));
      // The gain per second, rounded to two decimals.
      out.value(std::round(gain * 1e5 / static_cast<double>(step)) / 100);
    }
  });
}

void Rates::write(JsonWriter& out, const Trend& trend, Window window, Kind kind,
                  Named selectors) const {
  for (const auto& named : selectors) {
    const CountSelector selector = named.second;
    out.field(named.first.substr(0, named.first.rfind('_')), selector.of(trend.now))
        .object(named.first, [&] {
          // A vhost's counter falls when one of its queues is deleted. That is no negative rate.
          const double rate = std::round(trend.rate(selector) * 10) / 10;
          out.field("rate", kind == Kind::kCounter ? std::max(rate, 0.0) : rate);
          if (window.steps > 0) write_samples(out, trend, window, selector);
          if (chart_ms_ > 0) out.object("chart", [&] { write_chart(out, trend, kind, selector); });
        });
  }
}

void Rates::message_stats(JsonWriter& out, const Trend& trend, bool always) const {
  using enum Count;
  const bool published = always || trend.now[kPublish] > 0;
  const bool consumed = always || kAllDeliveries.of(trend.now) > 0 || trend.now[kGetEmpty] > 0;
  if (!published && !consumed) return;
  out.object("message_stats", [&] {
    write(out, trend, messages_, Kind::kCounter, {{"publish_details", kPublish}});
    if (always || CountSelector(kRouted, kReturned, kDropped).of(trend.now) > 0) {
      write(out, trend, messages_, Kind::kCounter,
            {{"confirm_details", kConfirm},
             {"return_unroutable_details", kReturned},
             {"drop_unroutable_details", kDropped}});
    }
    if (!consumed) return;
    write(out, trend, messages_, Kind::kCounter,
          {{"deliver_details", kDeliver},
           {"deliver_no_ack_details", kDeliverNoAck},
           {"get_details", kGet},
           {"get_no_ack_details", kGetNoAck},
           {"get_empty_details", kGetEmpty},
           {"deliver_get_details", kAllDeliveries},
           {"redeliver_details", kRedeliver},
           {"ack_details", kAck}});
  });
}

void Rates::exchange_stats(JsonWriter& out, const Trend& trend, const Trend& flow) const {
  using enum Count;
  if (kReceived.of(flow.now) == 0) return;
  out.object("message_stats", [&] {
    write(out, trend, messages_, Kind::kCounter,
          {{"publish_in_details", kPublish},
           {"publish_out_details", kRouted},
           {"unroutable_details", {kReturned, kDropped}}});
    write(out, flow, messages_, Kind::kCounter,
          {{"received_details", kReceived},
           {"from_exchanges_details", FlowCount::kFromExchanges},
           {"dead_letters_in_details", FlowCount::kDeadLettersIn},
           {"routed_details", FlowCount::kRouted},
           {"unmatched_details", FlowCount::kUnmatched}});
  });
}

void Rates::drops(JsonWriter& out, const Trend& flow) const {
  using enum FlowCount;
  out.object("drops", [&] {
    write(out, flow, messages_, Kind::kCounter,
          {{"discarded_details", kDiscarded}, {"dead_letters_lost_details", kDeadLettersLost}});
  });
}

void Rates::flow_totals(JsonWriter& out, const Trend& flow) const {
  using enum FlowCount;
  drops(out, flow);
  out.object("flow", [&] {
    write(out, flow, messages_, Kind::kCounter,
          {{"enqueued_details", kEnqueued}, {"unroutable_details", kUnroutable}});
    write(out, flow, lengths_, Kind::kLevel,
          {{"backlog_details", kBacklog}, {"in_streams_details", kInStreams}});
  });
}

void Rates::depths(JsonWriter& out, const Trend& trend) const {
  write(out, trend, lengths_, Kind::kLevel,
        {{"messages_details", kDepth},
         {"messages_ready_details", Count::kReady},
         {"messages_unacknowledged_details", Count::kUnacked}});
}

void Rates::bytes(JsonWriter& out, const Trend& trend) const {
  write(out, trend, data_, Kind::kCounter,
        {{"recv_oct_details", Count::kReceivedBytes}, {"send_oct_details", Count::kSentBytes}});
}

void Rates::churn(JsonWriter& out, const Trend& trend) const {
  using enum NodeCount;
  write(out, trend, node_, Kind::kCounter,
        {{"connection_created_details", kConnectionCreated},
         {"connection_closed_details", kConnectionClosed},
         {"channel_created_details", kChannelCreated},
         {"channel_closed_details", kChannelClosed},
         {"queue_declared_details", kQueueDeclared},
         {"queue_created_details", kQueueCreated},
         {"queue_deleted_details", kQueueDeleted}});
}

void Rates::resources(JsonWriter& out, const Trend& trend) const {
  using enum NodeCount;
  write(out, trend, node_, Kind::kLevel,
        {{"mem_used_details", kMemory},
         {"disk_free_details", kDiskFree},
         {"fd_used_details", kDescriptors}});
  write(out, trend, node_, Kind::kCounter,
        {{"io_write_count_details", kWrites},
         {"io_write_bytes_details", kWrittenBytes},
         {"io_sync_count_details", kSyncs},
         {"io_sync_microseconds_details", kSyncMicroseconds}});
}

void write_idle(JsonWriter& out, const Trend& trend) {
  if (const auto since = trend.idle_since())
    out.field("idle_since", fmt::format("{:%FT%T}.000+00:00", fmt::gmtime(*since / 1000)));
}

}  // namespace leveret::server
