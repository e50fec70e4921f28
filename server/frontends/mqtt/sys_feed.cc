#include "server/frontends/mqtt/sys_feed.h"

#include <algorithm>
#include <utility>

#include "protocol/mqtt/encoder.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {

void SysFeed::add(const std::string& filter, const wire::SubscriptionOptions& options,
                  bool wants_current) {
  Filter& added = filters_[filter];
  added.options = options;
  added.wants_current |= wants_current;
  request_sample();
}

// A client that does not read skips updates, and gets the latest values when it has caught up.
// Other deliveries pause at half of this size, so they cannot crowd the updates out.
bool SysFeed::may_send() const {
  const Identity& user = connection_.client().identity();
  return (user.has_tag("monitoring") || user.has_tag("administrator")) &&
         connection_.output().size() / 2 < connection_.settings().limits.output_buffer_bytes;
}

void SysFeed::request_sample() {
  if (is_busy_ || filters_.empty()) return;
  if (!may_send()) return schedule_update();
  is_busy_ = true;
  Loop& loop = connection_.loop();
  const auto take = connection_.if_open([this](const SysSample& sample) { on_sample(sample); });
  loop.loops().control().part<SysSource>().request([&loop, take](const SysSample& sample) {
    loop.post([take, sample](Loop&) { take(sample); });
  });
}

// The updates of all clients are due at the same time, so that they share a sample.
void SysFeed::schedule_update() {
  constexpr MonotonicMs kIntervalMs = 5000;
  if (std::exchange(has_timer_, true)) return;
  const auto update = connection_.if_open([this](Loop&) {
    has_timer_ = false;
    request_sample();
  });
  connection_.loop().call_at((connection_.loop().now() / kIntervalMs + 1) * kIntervalMs, update);
}

void SysFeed::on_sample(const SysSample& sample) {
  const auto retry = [&] {
    return PermissionRetry{.again = [this, sample] { on_sample(sample); },
                           .give_up = [this] { on_sample(nullptr); },
                           .pause = Pause::kNone};
  };
  if (sample && may_send() && !connection_.try_with_permissions([&] { send(sample); }, retry))
    return;
  is_busy_ = false;
  schedule_update();
}

void SysFeed::send(const SysSample& sample) {
  // Few different filters can match, so this limits the cost of all later updates.
  std::erase_if(filters_, [&sample](const auto& filter) {
    return std::ranges::none_of(*sample, [&filter](const auto& value) {
      return wire::levels_match(filter.first, value.first);
    });
  });
  for (const Packet& packet : plan_packets(*sample)) write(packet);
  for (auto& [text, filter] : filters_) filter.wants_current = false;
  last_ = sample;
}

std::vector<SysFeed::Packet> SysFeed::plan_packets(const SysValues& values) const {
  std::vector<Packet> packets;
  for (const auto& value : values) {
    const bool has_changed = last_ && last_->at(value.first) != value.second;
    Packet update{&value};
    for (const auto& [text, filter] : filters_) {
      if (!wire::levels_match(text, value.first) || !may_read(value.first)) continue;
      if (filter.wants_current) {
        packets.push_back({&value, /*retain=*/true, {filter.options.id}});
      } else if (has_changed) {
        update.retain |= filter.options.retain_as_published;
        update.subscription_ids.push_back(filter.options.id);
      }
    }
    if (!update.subscription_ids.empty()) packets.push_back(std::move(update));
  }
  return packets;
}

bool SysFeed::may_read(const std::string& topic) const {
  const AccessCheck access = connection_.client().access();
  const std::string& exchange = connection_.options().exchange;
  std::string scratch;
  return !access.bind_from(exchange) &&
         !access.bind_topic(exchange, connection_.agreed().style.to_key(topic, &scratch));
}

void SysFeed::write(const Packet& packet) {
  std::string properties;
  for (const std::uint32_t id : packet.subscription_ids) {
    if (id != 0) wire::append_property(&properties, {wire::PropertyId::kSubscriptionId, id});
  }
  const wire::Publish publish{.topic = packet.value->first,
                              .payload = packet.value->second,
                              .properties = properties,
                              .retain = packet.retain};
  const Agreement& agreed = connection_.agreed();
  if (wire::publish_size(agreed.version, publish) > agreed.packet_max) return;
  OutputQueue& output = connection_.output();
  const std::size_t size_before = output.size();
  wire::write_publish_header(output.buffer(), agreed.version, publish);
  output.buffer().append(publish.payload);
  connection_.note_delivery(size_before);
}

}  // namespace leveret::server::mqtt
