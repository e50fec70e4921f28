#include "server/metrics/objects.h"

#include <cstddef>
#include <fmt/format.h>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "exchange/content/router_counters.h"

namespace leveret::server {
namespace {

template <typename Object>
class Objects {
 public:
  explicit Objects(Exposition& out) : out_(out) {}

  void add(const std::string& vhost, const Object& object, Exposition::Labels labels) {
    if (out_.wants_vhost(vhost))
      rows_.emplace_back(&object, sums() ? "" : Exposition::labels(labels));
  }
  // value(object) is a number.
  void write(std::string_view name, std::string_view help, auto value) {
    write_values(name, help,
                 [value](const Object& object) { return static_cast<double>(value(object)); });
  }
  void count(std::string_view name, std::string_view help, Figure figure) {
    write(name, help, [figure](const Object& object) { return figure.of(object.counts); });
  }
  bool sums() const { return out_.view() == Exposition::View::kAggregated; }

 private:
  void write_values(std::string_view name, std::string_view help,
                    const std::function<double(const Object&)>& value) {
    out_.begin(name, help);
    double sum = 0;
    for (const auto& [object, labels] : rows_) {
      if (sums()) {
        sum += value(*object);
      } else {
        out_.sample(labels, value(*object));
      }
    }
    if (sums()) out_.sample("", sum);
  }

  Exposition& out_;
  std::vector<std::pair<const Object*, std::string>> rows_;
};

void write_queue_sizes(Objects<QueueState>& all) {
  all.write("queue_process_memory_bytes", "Memory of the queue and its messages",
            [](auto& it) { return it.memory; });
  all.write("queue_messages_ram", "Messages in memory",
            [](auto& it) { return it.messages() - it.depth.paged; });
  all.write("queue_messages_paged_out", "Messages on the disk only",
            [](auto& it) { return it.depth.paged; });
  all.write("queue_messages_persistent", "Messages that outlive a restart",
            [](auto& it) { return it.persistent; });
  all.write("queue_messages_bytes", "Bodies of all messages", [](auto& it) { return it.bytes(); });
  all.write("queue_messages_ready_bytes", "Bodies of ready messages",
            [](auto& it) { return it.depth.ready_bytes; });
  all.write("queue_messages_unacked_bytes", "Bodies of unacknowledged messages",
            [](auto& it) { return it.depth.unacked_bytes; });
  if (all.sums()) return;
  for (const char* name : {"queue_consumer_capacity", "queue_consumer_utilisation"})
    all.write(name, "1 if a consumer has room", [](auto& it) { return it.could_deliver; });
  all.write("queue_head_message_timestamp", "Timestamp property of the first message",
            [](auto& it) { return it.head_timestamp.value_or(0); });
  all.write("leveret_queue_head_message_age_seconds", "How long the first message has waited",
            [](auto& it) { return static_cast<double>(it.head_age_ms.value_or(0)) / 1000; });
}

// These follow from the others, and would add a third to every scrape of all objects.
void write_derived_sizes(Objects<QueueState>& all) {
  all.write("queue_messages_ready_ram", "Ready messages in memory",
            [](auto& it) { return it.depth.ready - it.depth.paged; });
  all.count("queue_messages_unacked_ram", "Unacknowledged messages in memory", Count::kUnacked);
  all.write("queue_messages_ram_bytes", "Bodies in memory, estimated",
            [](auto& it) { return it.bytes() - it.bytes_of(it.depth.paged); });
  all.write("queue_messages_paged_out_bytes", "Bodies on the disk only, estimated",
            [](auto& it) { return it.bytes_of(it.depth.paged); });
  all.write("queue_messages_persistent_bytes", "Persistent bodies, estimated",
            [](auto& it) { return it.bytes_of(it.persistent); });
}

void write_stream_metrics(Exposition& out, const QueueRows& queues) {
  Objects<StreamState> all(out);
  for (const QueueRow& row : queues) {
    if (row.state.stream)
      all.add(row.vhost(), *row.state.stream, {{"vhost", row.vhost()}, {"queue", row.name()}});
  }
  all.write("stream_segments", "Files of the stream", [](auto& it) { return it.segments; });
  all.write("leveret_stream_offset_lag", "How far the slowest consumer is behind",
            [](auto& it) { return it.greatest_lag(); });
}

void write_queue_metrics(Exposition& out, const QueueRows& queues) {
  using enum Count;
  if (out.wants("queue_metrics")) write_stream_metrics(out, queues);
  Objects<QueueState> all(out);
  for (const QueueRow& row : queues)
    all.add(row.vhost(), row.state, {{"vhost", row.vhost()}, {"queue", row.name()}});
  constexpr std::size_t kBytesOfAQueue = 2500;
  if (!all.sums()) out.expect(queues.size() * kBytesOfAQueue);
  if (out.wants("queue_coarse_metrics")) {
    all.count("queue_messages_ready", "Messages that wait for a consumer", kReady);
    all.count("queue_messages_unacked", "Messages delivered and not acknowledged", kUnacked);
    all.count("queue_messages", "Ready and unacknowledged messages", kDepth);
  }
  if (out.wants("queue_consumer_count") || out.wants("queue_metrics"))
    all.write("queue_consumers", "Consumers", [](auto& it) { return it.depth.consumers; });
  if (out.wants("queue_metrics")) write_queue_sizes(all);
  if (out.wants("queue_metrics") && out.view() != Exposition::View::kPerObject)
    write_derived_sizes(all);
  if (!out.wants("queue_delivery_metrics")) return;
  all.count("queue_messages_published_total", "Messages that have come", kPublish);
  all.count("queue_messages_delivered_ack_total", "Deliveries to be acknowledged", kDeliver);
  all.count("queue_messages_delivered_total", "Deliveries without acknowledgement", kDeliverNoAck);
  all.count("queue_messages_redelivered_total", "Repeated deliveries", kRedeliver);
  all.count("queue_messages_acked_total", "Messages acknowledged", kAck);
  all.count("queue_get_ack_total", "Gets to be acknowledged", kGet);
  all.count("queue_get_total", "Gets without acknowledgement", kGetNoAck);
  all.count("queue_get_empty_total", "Gets that have found nothing", kGetEmpty);
}

void write_exchange_metrics(Exposition& out, const std::vector<ListedExchange>& exchanges) {
  Objects<ListedExchange> all(out);
  Objects<ListedExchange> typed(out);
  Objects<ListedExchange> vhosts(out);
  Objects<exchange::RouterCounters> routers(out);
  for (const ListedExchange& row : exchanges) {
    const config::ExchangeDefinition& it = row.definition;
    all.add(it.vhost, row, {{"vhost", it.vhost}, {"exchange", it.name}});
    typed.add(it.vhost, row, {{"vhost", it.vhost}, {"exchange", it.name}, {"type", it.type}});
    if (it.name.empty()) vhosts.add(it.vhost, row, {{"vhost", it.vhost}});
    if (row.spec.counters)
      routers.add(it.vhost, *row.spec.counters, {{"vhost", it.vhost}, {"exchange", it.name}});
  }
  if (out.wants("exchange_metrics")) {
    all.count("exchange_messages_published_total", "Messages that clients have published",
              Count::kPublish);
    all.count("exchange_messages_confirmed_total", "Messages confirmed", Count::kConfirm);
    all.count("exchange_messages_unroutable_returned_total", "Messages returned", Count::kReturned);
    all.count("exchange_messages_unroutable_dropped_total", "Messages that nobody got",
              Count::kDropped);
    routers.write("leveret_router_without_recipient_total", "Messages that no rule took",
                  [](auto& it) { return it.without_recipient.load(); });
    routers.write("leveret_router_bodies_too_large_total", "Bodies too large for rules",
                  [](auto& it) { return it.bodies_too_large.load(); });
    routers.write("leveret_router_malformed_total", "Control messages not understood",
                  [](auto& it) { return it.malformed.load(); });
  }
  if (out.view() != Exposition::View::kDetailed) return;
  if (out.wants("vhost_status"))
    vhosts.write("rabbitmq_cluster_vhost_status", "1 for each vhost", [](auto&) { return 1; });
  if (out.wants("exchange_names"))
    typed.write("rabbitmq_cluster_exchange_name", "1 for each exchange", [](auto&) { return 1; });
  if (out.wants("exchange_bindings"))
    typed.write("rabbitmq_cluster_exchange_bindings", "Bindings from it",
                [](auto& it) { return it.bindings; });
}

void write_session_metrics(Exposition& out, const std::vector<SessionState>& sessions) {
  Objects<SessionState> all(out);
  Objects<ChannelState> channels(out);
  for (const SessionState& session : sessions) {
    all.add(session.vhost, session, {{"channel", session.name}});
    for (const ChannelState& channel : session.channels)
      channels.add(session.vhost, channel,
                   {{"channel", fmt::format("{} ({})", session.name, channel.number)}});
  }
  if (out.wants("connection_coarse_metrics")) {
    all.count("connection_incoming_bytes_total", "Bytes read", Count::kReceivedBytes);
    all.count("connection_outgoing_bytes_total", "Bytes written", Count::kSentBytes);
  }
  if (out.wants("connection_metrics")) {
    all.write("connection_incoming_packets_total", "Reads", [](auto& it) { return it.reads; });
    all.write("connection_outgoing_packets_total", "Writes", [](auto& it) { return it.writes; });
    all.write("connection_pending_packets", "Bytes that wait for the client",
              [](auto& it) { return it.output_bytes; });
    all.write("connection_channels", "Open channels", [](auto& it) { return it.channels.size(); });
  }
  if (!out.wants("channel_metrics")) return;
  channels.write("channel_consumers", "Consumers", [](auto& it) { return it.consumers.size(); });
  channels.count("channel_messages_unacked", "Deliveries not acknowledged", Count::kUnacked);
  channels.write("channel_messages_unconfirmed", "Publishes not confirmed",
                 [](auto& it) { return it.unconfirmed; });
  channels.write("channel_messages_uncommitted", "Publishes in a transaction",
                 [](auto& it) { return it.uncommitted; });
  channels.write("channel_acks_uncommitted", "Acknowledgements in a transaction",
                 [](auto& it) { return it.acks_uncommitted; });
  channels.write("consumer_prefetch", "Prefetch count", [](auto& it) { return it.prefetch; });
  if (channels.sums()) return;
  channels.write("leveret_channel_oldest_unacked_age_seconds", "Since the oldest open delivery",
                 [](auto& it) { return static_cast<double>(it.oldest_unacked_ms) / 1000; });
}

}  // namespace

void write_object_metrics(Exposition& out, const Census& census) {
  write_session_metrics(out, census.sessions);
  write_exchange_metrics(out, census.exchanges);
  write_queue_metrics(out, census.queues);
}

}  // namespace leveret::server
