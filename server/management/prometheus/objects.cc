#include "server/management/prometheus/objects.h"

#include <cmath>
#include <cstddef>
#include <fmt/format.h>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "exchange/content/router_counters.h"
#include "server/core/clients/loop_connections.h"
#include "server/core/control/control.h"
#include "server/core/counters/discard_budget.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

// What all objects have done since the start, including those that are gone.
struct SinceStart {
  SinceStart(BrokerContext& node, const NodeState& state)
      : published(state.connection_totals.published) {
    for (const QueueTotals& of_type : state.queues) {
      queues += of_type.counts;
      lost_dead_letters += of_type.lost_dead_letters;
    }
    call_on(node.loops.control(),
            [this](Loop& loop) { routers = loop.part<Control>().router_totals.sum(); });
    for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
      call_on(node.loops.at(i),
              [this](Loop& loop) { sockets += connections_of(loop).counters().totals.sockets; });
    }
  }

  Counts published;
  Counts queues;
  std::uint64_t lost_dead_letters = 0;
  RouterTotals::Sum routers;
  SocketCounts sockets;
};

template <typename Object>
class Objects {
 public:
  explicit Objects(Exposition& out) : out_(out) {}

  void add(const std::string& vhost, const Object& object, Exposition::Labels labels) {
    if (out_.wants_vhost(vhost)) rows_.emplace_back(&object, Exposition::labels(labels));
  }
  // value(object) is a number.
  void write(std::string_view name, std::string_view help, auto value) {
    write_values(name, help,
                 [value](const Object& object) { return static_cast<double>(value(object)); });
  }
  void count(std::string_view name, std::string_view help, CountSelector selector) {
    write(name, help, [selector](const Object& object) { return selector.of(object.counts); });
  }
  // The aggregated view shows `total`. For a counter, that includes the objects that are gone. The
  // sum of the present ones would fall with each deletion, and Prometheus takes that for a restart.
  void write_total(std::string_view name, std::string_view help, std::uint64_t total, auto value) {
    if (sums()) {
      out_.single(name, help, total);
    } else {
      write(name, help, value);
    }
  }
  void count_total(std::string_view name, std::string_view help, const Counts& since_start,
                   Count which) {
    write_total(name, help, since_start[which],
                [which](const Object& object) { return object.counts[which]; });
  }
  bool sums() const { return out_.view() == Exposition::View::kAggregated; }

 private:
  void write_values(std::string_view name, std::string_view help,
                    const std::function<double(const Object&)>& value) {
    out_.begin(name, help);
    for (const auto& [object, labels] : rows_) out_.sample(labels, value(*object));
  }

  Exposition& out_;
  std::vector<std::pair<const Object*, std::string>> rows_;
};

void write_queue_sizes(Objects<QueueState>& all) {
  all.write("queue_process_memory_bytes", "Memory of the queue and its messages",
            [](auto& it) { return it.memory; });
  all.write("queue_messages_ram", "Messages in memory",
            [](auto& it) { return it.messages() - it.depth.on_disk_only(); });
  all.write("queue_messages_paged_out", "Messages on the disk only",
            [](auto& it) { return it.depth.on_disk_only(); });
  all.write("queue_messages_persistent", "Persistent messages",
            [](auto& it) { return it.persistent; });
  all.write("queue_messages_bytes", "Bodies of all messages", [](auto& it) { return it.bytes(); });
  all.write("queue_messages_ready_bytes", "Bodies of ready messages",
            [](auto& it) { return it.depth.ready_bytes; });
  all.write("queue_messages_unacked_bytes", "Bodies of unacknowledged messages",
            [](auto& it) { return it.depth.unacked_bytes; });
  if (all.sums()) return;
  for (const char* name : {"queue_consumer_capacity", "queue_consumer_utilisation"})
    all.write(name, "Share of the recent time in which no message waited for a consumer",
              [](auto& it) { return it.consumer_capacity; });
  // With 0 for a missing timestamp, an alert on the age would fire for every empty queue.
  all.write("queue_head_message_timestamp", "Timestamp property of the first message",
            [](auto& it) {
              return it.head_timestamp ? static_cast<double>(*it.head_timestamp) : std::nan("");
            });
  all.write("leveret_queue_head_message_age_seconds", "How long the first message has waited",
            [](auto& it) { return static_cast<double>(it.head_age_ms.value_or(0)) / 1000; });
}

// These metrics can be derived from others. The per-object view omits them, because they would make
// it a third larger.
void write_derived_sizes(Objects<QueueState>& all, const QueueSums& sums) {
  all.write("queue_messages_ready_ram", "Ready messages in memory",
            [](auto& it) { return it.depth.ready - it.depth.paged; });
  all.write("queue_messages_unacked_ram", "Unacknowledged messages in memory",
            [](auto& it) { return it.depth.unacked - it.depth.offloaded; });
  all.write_total("queue_messages_ram_bytes", "Bodies in memory, estimated",
                  sums.state.bytes() - sums.paged_bytes,
                  [](auto& it) { return it.bytes() - it.bytes_of(it.depth.on_disk_only()); });
  all.write_total("queue_messages_paged_out_bytes", "Bodies on the disk only, estimated",
                  sums.paged_bytes, [](auto& it) { return it.bytes_of(it.depth.on_disk_only()); });
  all.write_total("queue_messages_persistent_bytes", "Persistent bodies, estimated",
                  sums.persistent_bytes, [](auto& it) { return it.bytes_of(it.persistent); });
}

void write_stream_metrics(Exposition& out, const QueueRows& queues, const QueueSums& sums) {
  Objects<StreamState> all(out);
  for (const QueueRow& row : queues) {
    if (row.state.stream)
      all.add(row.vhost(), *row.state.stream, {{"vhost", row.vhost()}, {"queue", row.name()}});
  }
  all.write_total("stream_segments", "Files of the stream", sums.stream_segments,
                  [](auto& it) { return it.segments; });
  all.write_total("leveret_stream_offset_lag", "How far the slowest consumer is behind",
                  sums.stream_lag, [](auto& it) { return it.greatest_lag(); });
}

// Only the queues that have dropped a message have these series.
void write_loss_metrics(Exposition& out, const QueueRows& queues, const SinceStart& total) {
  Objects<QueueLosses> all(out);
  for (const QueueRow& row : queues) {
    if (row.state.losses)
      all.add(row.vhost(), *row.state.losses, {{"vhost", row.vhost()}, {"queue", row.name()}});
  }
  all.write_total("leveret_queue_dead_letters_lost_total", "Dead letters that reached no queue",
                  total.lost_dead_letters,
                  [](auto& it) { return it.counts[FlowCount::kDeadLettersLost]; });
  if (all.sums()) return;
  all.count("leveret_queue_messages_discarded_total",
            "Messages dropped for lack of a dead-letter exchange", kDiscarded);
}

void write_discard_metrics(Exposition& out, const BrokerContext& node, const QueueRows& queues,
                           const std::vector<ListedExchange>& exchanges) {
  const auto& reasons = config::kDiscardReasonNames;
  if (out.wants("")) {
    out.begin("leveret_discards_total", "Messages that left the broker unconsumed");
    const DiscardCounts totals = node.losses().totals();
    for (std::size_t i = 0; i < reasons.size(); ++i)
      out.sample(Exposition::labels({{"reason", reasons[i]}}), static_cast<double>(totals[i]));
    out.single("leveret_messages_lost_total", "Discards that were not intended",
               node.losses().lost());
    const auto& budget = node.loops.control().part<DiscardBudget>();
    out.single("leveret_discarded_kept_total", "Discarded messages that were kept",
               budget.kept.load());
    out.single("leveret_discarded_not_kept_total", "Discarded messages that could not be kept",
               budget.not_kept.load());
    out.single("leveret_discarded_evicted_total", "Kept messages that were deleted for space",
               budget.evicted.load());
  }
  if (out.view() == Exposition::View::kAggregated) return;
  const auto write = [&](const LossSite& site, const DiscardCounts& counts) {
    for (std::size_t i = 0; i < reasons.size(); ++i) {
      if (counts[i] == 0 || !out.wants_vhost(site.vhost)) continue;
      out.sample(Exposition::labels(
                     {{"vhost", site.vhost}, {site.kind, site.name}, {"reason", reasons[i]}}),
                 static_cast<double>(counts[i]));
    }
  };
  if (out.wants("queue_metrics")) {
    out.begin("leveret_queue_discards_total", "Messages that left a queue unconsumed");
    for (const QueueRow& row : queues) {
      if (row.state.losses)
        write({row.vhost(), "queue", row.name()}, row.state.losses->discards.totals);
    }
  }
  if (!out.wants("exchange_metrics")) return;
  out.begin("leveret_exchange_discards_total",
            "Messages that reached no queue and were not returned");
  for (const ListedExchange& row : exchanges) {
    if (row.flow)
      write({row.definition.vhost, "exchange", row.definition.name}, row.flow->discards.totals);
  }
}

// The aggregated view omits these, because their sum would fall when an exchange is deleted.
void write_flow_metrics(Exposition& out, const std::vector<ListedExchange>& exchanges) {
  Objects<ExchangeFlow> all(out);
  if (all.sums()) return;
  for (const ListedExchange& row : exchanges) {
    const config::ExchangeDefinition& it = row.definition;
    if (row.flow) all.add(it.vhost, *row.flow, {{"vhost", it.vhost}, {"exchange", it.name}});
  }
  all.count("leveret_exchange_messages_from_exchanges_total", "Messages from other exchanges",
            FlowCount::kFromExchanges);
  all.count("leveret_exchange_dead_letters_total", "Dead letters received",
            FlowCount::kDeadLettersIn);
  all.count("leveret_exchange_messages_unmatched_total", "Messages that matched no binding",
            FlowCount::kUnmatched);
}

// `of`: "queue" or "channel".
template <typename Object>
void write_deliveries(Objects<Object>& all, const std::string& of, const Counts& total) {
  using enum Count;
  const auto write = [&](const char* name, const char* help, Count which) {
    all.count_total(of + name, help, total, which);
  };
  write("_messages_delivered_ack_total", "Deliveries to be acknowledged", kDeliver);
  write("_messages_delivered_total", "Deliveries without acknowledgement", kDeliverNoAck);
  write("_messages_redelivered_total", "Repeated deliveries", kRedeliver);
  write("_messages_acked_total", "Messages acknowledged", kAck);
  write("_get_ack_total", "Gets to be acknowledged", kGet);
  write("_get_total", "Gets without acknowledgement", kGetNoAck);
  write("_get_empty_total", "Gets that have found nothing", kGetEmpty);
}

// `of`: "exchange" or "channel".
template <typename Object>
void write_publishes(Objects<Object>& all, const std::string& of, const Counts& total) {
  const auto write = [&](const char* name, const char* help, Count which) {
    all.count_total(of + name, help, total, which);
  };
  write("_messages_published_total", "Messages that clients have published", Count::kPublish);
  write("_messages_confirmed_total", "Messages confirmed", Count::kConfirm);
  write("_messages_unroutable_returned_total", "Messages returned", Count::kReturned);
  write("_messages_unroutable_dropped_total", "Unroutable messages that were dropped",
        Count::kDropped);
}

void write_queue_metrics(Exposition& out, const QueueRows& queues, const QueueSums& sums,
                         const SinceStart& total) {
  using enum Count;
  if (out.wants("queue_metrics")) write_stream_metrics(out, queues, sums);
  if (out.wants("queue_metrics")) write_loss_metrics(out, queues, total);
  Objects<QueueState> all(out);
  if (all.sums()) all.add("", sums.state, {});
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
    write_derived_sizes(all, sums);
  if (out.wants("queue_delivery_metrics") || out.wants("channel_queue_exchange_metrics")) {
    all.count_total("queue_messages_published_total", "Messages received", total.queues, kPublish);
  }
  if (out.wants("queue_delivery_metrics")) write_deliveries(all, "queue", total.queues);
}

void write_exchange_metrics(Exposition& out, const std::vector<ListedExchange>& exchanges,
                            const SinceStart& total) {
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
    write_publishes(all, "exchange", total.published);
    write_flow_metrics(out, exchanges);
    routers.write_total("leveret_router_without_recipient_total", "Messages that matched no rule",
                        total.routers.without_recipient,
                        [](auto& it) { return it.without_recipient.load(); });
    routers.write_total("leveret_router_bodies_too_large_total", "Bodies too large for rules",
                        total.routers.bodies_too_large,
                        [](auto& it) { return it.bodies_too_large.load(); });
    routers.write_total("leveret_router_malformed_total", "Control messages not understood",
                        total.routers.malformed, [](auto& it) { return it.malformed.load(); });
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

void write_connection_metrics(Exposition& out, const std::vector<ConnectionState>& connections,
                              const ClientSums& sums, const SinceStart& total) {
  Objects<ConnectionState> all(out);
  Objects<ChannelState> channels(out);
  Objects<NamedCounts> publishers(out);
  Objects<NamedCounts> receivers(out);
  for (const ConnectionState& connection : connections) {
    all.add(connection.vhost, connection, {{"channel", connection.name}});
    for (const ChannelState& channel : connection.channels) {
      const std::string name = fmt::format("{} ({})", connection.name, channel.number);
      channels.add(connection.vhost, channel, {{"channel", name}});
      const std::string& vhost = connection.vhost;
      for (const NamedCounts& it : channel.by_exchange)
        publishers.add(vhost, it, {{"channel", name}, {"vhost", vhost}, {"exchange", it.name}});
      for (const NamedCounts& it : channel.by_queue)
        receivers.add(vhost, it, {{"channel", name}, {"vhost", vhost}, {"queue", it.name}});
    }
  }
  if (out.wants("channel_exchange_metrics"))
    write_publishes(publishers, "channel", total.published);
  if (out.wants("channel_queue_metrics")) write_deliveries(receivers, "channel", total.queues);
  if (out.wants("connection_coarse_metrics")) {
    all.write_total("connection_incoming_bytes_total", "Bytes read", total.sockets.received_bytes,
                    [](auto& it) { return it.counts[Count::kReceivedBytes]; });
    all.write_total("connection_outgoing_bytes_total", "Bytes written", total.sockets.sent_bytes,
                    [](auto& it) { return it.counts[Count::kSentBytes]; });
  }
  if (out.wants("connection_metrics")) {
    all.write_total("connection_incoming_packets_total", "Reads", total.sockets.reads,
                    [](auto& it) { return it.reads; });
    all.write_total("connection_outgoing_packets_total", "Writes", total.sockets.writes,
                    [](auto& it) { return it.writes; });
    all.write_total("connection_pending_packets", "Bytes that wait for the client",
                    sums.output_bytes, [](auto& it) { return it.output_bytes; });
    all.write_total("connection_channels", "Open channels", sums.channels,
                    [](auto& it) { return it.channels.size(); });
  }
  if (!out.wants("channel_metrics")) return;
  channels.write_total("channel_consumers", "Consumers", sums.consumers,
                       [](auto& it) { return it.consumers.size(); });
  channels.write_total("channel_messages_unacked", "Deliveries not acknowledged", sums.unacked,
                       [](auto& it) { return it.counts[Count::kUnacked]; });
  channels.write_total("channel_messages_unconfirmed", "Publishes not confirmed", sums.unconfirmed,
                       [](auto& it) { return it.unconfirmed; });
  channels.write_total("channel_messages_uncommitted", "Publishes in a transaction",
                       sums.uncommitted, [](auto& it) { return it.uncommitted; });
  channels.write_total("channel_acks_uncommitted", "Acknowledgements in a transaction",
                       sums.acks_uncommitted, [](auto& it) { return it.acks_uncommitted; });
  channels.write_total("consumer_prefetch", "Prefetch count", sums.prefetch,
                       [](auto& it) { return it.prefetch; });
  if (channels.sums()) return;
  channels.write("leveret_channel_oldest_unacked_age_seconds", "Age of the oldest unacked delivery",
                 [](auto& it) { return static_cast<double>(it.oldest_unacked_ms) / 1000; });
}

}  // namespace

void write_object_metrics(Exposition& out, BrokerContext& node, const BrokerTotals& stats) {
  const bool has_rows = out.view() != Exposition::View::kAggregated;
  const auto connections = has_rows ? connection_states(node) : std::vector<ConnectionState>();
  const QueueRows queues = has_rows ? QueueRows(node, {}) : QueueRows::named(node, {});
  const auto exchanges = has_rows ? exchange_rows(node, {}) : std::vector<ListedExchange>();
  write_discard_metrics(out, node, queues, exchanges);
  const SinceStart total(node, stats.node);
  write_connection_metrics(out, connections, stats.clients, total);
  write_exchange_metrics(out, exchanges, total);
  write_queue_metrics(out, queues, stats.queues, total);
}

}  // namespace leveret::server
