#include "server/management/prometheus/protocols.h"

#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <map>
#include <string>

#include "server/core/clients/loop_connections.h"
#include "server/core/clients/protocol_totals.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace by_protocol {
namespace {

// The key is the label `protocol`.
template <typename Value>
using Table = std::map<std::string_view, Value>;

template <typename Value>
Table<Value> served_protocols(const BrokerContext& node) {
  Table<Value> table{{kAmqp091.metric_label, {}}};
  for (const ClientProtocol& other : kOtherProtocols) {
    const std::string_view label = other.metric_label;
    if (node.serves(label.starts_with("mqtt") ? "mqtt" : label)) table[label] = {};
  }
  return table;
}

std::string protocol_labels(std::string_view label) {
  return Exposition::labels({{"protocol", label}});
}

// Moves `share` from *rest to *own.
void take_share(const ProtocolTotals& share, ProtocolTotals* rest, ProtocolTotals* own) {
  own->published += share.published;
  own->published_for_confirm += share.published_for_confirm;
  own->sizes += share.sizes;
  for (std::size_t i = 0; i < share.published.values.size(); ++i)
    rest->published[i] -= share.published[i];
  rest->published_for_confirm -= share.published_for_confirm;
  for (std::size_t i = 0; i < share.sizes.buckets.size(); ++i)
    rest->sizes.buckets[i] -= share.sizes.buckets[i];
  rest->sizes.sum -= share.sizes.sum;
}

// A loop's totals and shares are read at the same moment, so that no remainder ever decreases.
void add_loop(Loop& loop, Table<ProtocolTotals>* table) {
  const ConnectionTotals& all = connections_of(loop).counters().totals;
  ProtocolTotals& amqp = (*table)[kAmqp091.metric_label];
  amqp.published += all.published;
  amqp.published_for_confirm += all.published_for_confirm;
  amqp.sizes += all.sizes;
  for (const ClientProtocol& other : kOtherProtocols) {
    const ProtocolTotals& share = protocol_totals_of(loop, other);
    // In a cluster, a follower may have a listener that this node lacks.
    if (share.sizes.count() > 0 || share.published != Counts())
      take_share(share, &amqp, &(*table)[other.metric_label]);
  }
}

}  // namespace
}  // namespace by_protocol

void write_clients_by_protocol(Exposition& out, const BrokerContext& node,
                               const BrokerTotals& stats) {
  auto publishers = by_protocol::served_protocols<std::uint64_t>(node);
  auto consumers = publishers;
  for (const auto& [label, clients] : stats.clients.protocols) {
    publishers[label] = clients.publishers;
    consumers[label] = clients.consumers;
  }
  out.begin("global_publishers", "Open channels that have published");
  for (const auto& [label, count] : publishers)
    out.sample(by_protocol::protocol_labels(label), static_cast<double>(count));
  out.begin("global_consumers", "Consumers");
  for (const auto& [label, count] : consumers)
    out.sample(by_protocol::protocol_labels(label), static_cast<double>(count));
}

void write_publishes_by_protocol(Exposition& out, BrokerContext& node) {
  auto table = by_protocol::served_protocols<ProtocolTotals>(node);
  for (std::uint16_t i = 0; i < node.loops.count(); ++i)
    call_on(node.loops.at(i), [&table](Loop& loop) { by_protocol::add_loop(loop, &table); });
  const auto write = [&](const char* what, const char* help, CountSelector selector) {
    out.begin(fmt::format("global_messages_{}_total", what), help);
    for (const auto& [label, totals] : table) {
      out.sample(by_protocol::protocol_labels(label),
                 static_cast<double>(selector.of(totals.published)));
    }
  };
  write("received", "Messages that clients have published", Count::kPublish);
  out.begin("global_messages_received_confirm_total", "Messages published for a confirm");
  for (const auto& [label, totals] : table) {
    out.sample(by_protocol::protocol_labels(label),
               static_cast<double>(totals.published_for_confirm));
  }
  write("confirmed", "Messages confirmed", Count::kConfirm);
  write("routed", "Messages routed, counted once for each queue", Count::kRouted);
  write("unroutable_dropped", "Unroutable messages that were dropped", Count::kDropped);
  write("unroutable_returned", "Messages returned", Count::kReturned);
  out.begin("message_size_bytes", "Sizes of published bodies", "histogram");
  for (const auto& [label, totals] : table)
    out.histogram_samples(totals.sizes, 1, by_protocol::protocol_labels(label));
}

std::string_view delivery_protocol_label(const BrokerContext& node) {
  return node.serves("mqtt") || node.serves("stomp") ? "all" : kAmqp091.metric_label;
}

}  // namespace leveret::server
