#include "server/management/prometheus/metrics.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <string>
#include <vector>

#include "server/management/prometheus/cluster.h"
#include "server/management/prometheus/federation.h"
#include "server/management/prometheus/findings.h"
#include "server/management/prometheus/node.h"
#include "server/management/prometheus/objects.h"
#include "server/management/prometheus/protocols.h"
#include "server/management/prometheus/retained.h"

namespace leveret::server {
namespace {

constexpr std::array kQueueTypeLabels{"rabbit_classic_queue", "rabbit_quorum_queue",
                                      "rabbit_stream_queue"};

// A node of 0.4.0 exports no alarms while it follows, so the leader reports its disk alarm.
NodeFigures with_alarms_of_old_nodes(const std::vector<NodeFigures>& nodes) {
  NodeFigures own = nodes.front();
  for (const NodeFigures& it : nodes) own.has_disk_alarm |= it.has_disk_alarm && !it.is_measured;
  return own;
}

void write_churn_metrics(Exposition& out, const Counts& counts) {
  using enum NodeCount;
  out.single("connections_opened_total", "Connections opened", counts[kConnectionCreated]);
  out.single("connections_closed_total", "Connections closed", counts[kConnectionClosed]);
  out.single("channels_opened_total", "Channels opened", counts[kChannelCreated]);
  out.single("channels_closed_total", "Channels closed", counts[kChannelClosed]);
  out.single("queues_declared_total", "Queue declarations, including those of existing queues",
             counts[kQueueDeclared]);
  out.single("queues_created_total", "Queues created", counts[kQueueCreated]);
  out.single("queues_deleted_total", "Queues deleted", counts[kQueueDeleted]);
}

void write_logins(Exposition& out, const BrokerContext& node, LoginServices& services) {
  const auto tallies = services.attempts.tallies();
  const auto write = [&](const char* name, const char* help, auto value) {
    out.begin(name, help);
    for (std::size_t i = 0; i < tallies.size(); ++i) {
      if (!node.serves(LoginAttempts::kProtocols[i])) continue;
      out.sample(Exposition::labels({{"protocol", LoginAttempts::kProtocols[i]}}),
                 static_cast<double>(value(tallies[i])));
    }
  };
  write("auth_attempts_total", "Logins", [](auto& it) { return it.succeeded + it.failed; });
  write("auth_attempts_succeeded_total", "Logins accepted", [](auto& it) { return it.succeeded; });
  write("auth_attempts_failed_total", "Logins refused", [](auto& it) { return it.failed; });
  out.single("leveret_password_checks_total", "Slow hashes computed for logins",
             services.passwords.computed());
}

void write_message_totals(Exposition& out, BrokerContext& node, const NodeState& state) {
  using enum Count;
  write_publishes_by_protocol(out, node);
  const auto consumed = [&](const char* what, const char* help, CountSelector selector) {
    out.begin(fmt::format("global_messages_{}_total", what), help);
    for (std::size_t type = 0; type < state.queues.size(); ++type) {
      out.sample(Exposition::labels({{"protocol", delivery_protocol_label(node)},
                                     {"queue_type", kQueueTypeLabels[type]}}),
                 static_cast<double>(selector.of(state.queues[type].counts)));
    }
  };
  consumed("delivered", "Deliveries and gets", kAllDeliveries);
  consumed("delivered_consume_manual_ack", "Deliveries to be acknowledged", kDeliver);
  consumed("delivered_consume_auto_ack", "Deliveries without acknowledgement", kDeliverNoAck);
  consumed("delivered_get_manual_ack", "Gets to be acknowledged", kGet);
  consumed("delivered_get_auto_ack", "Gets without acknowledgement", kGetNoAck);
  consumed("get_empty", "Gets that have found nothing", kGetEmpty);
  consumed("redelivered", "Repeated deliveries", kRedeliver);
  consumed("acknowledged", "Messages acknowledged", kAck);
}

void write_deaths(Exposition& out, const TotalsByType& totals) {
  constexpr std::array kReasons{"rejected", "expired", "maxlen", "delivery_limit"};
  constexpr std::array kFates{"disabled", "at_most_once", "at_least_once"};
  for (std::size_t why = 0; why < kReasons.size(); ++why) {
    out.begin(fmt::format("global_messages_dead_lettered_{}_total", kReasons[why]),
              "Messages dead-lettered for this reason");
    for (std::size_t type = 0; type < totals.size(); ++type) {
      for (std::size_t fate = 0; fate < kFates.size(); ++fate) {
        out.sample(Exposition::labels({{"queue_type", kQueueTypeLabels[type]},
                                       {"dead_letter_strategy", kFates[fate]}}),
                   static_cast<double>(totals[type].deaths[fate][why]));
      }
    }
  }
}

void write_gather_metrics(Exposition& out, const GatherCounts& gathers) {
  out.single("leveret_gathers_open", "Gathers that wait for replies", gathers.open);
  out.single("leveret_gather_memory_bytes", "Memory that open gathers take", gathers.memory_bytes);
  out.single("leveret_gathers_started_total", "Gathers started", gathers.started);
  out.single("leveret_gathers_completed_total", "Gathers that got all expected replies",
             gathers.completed);
  out.single("leveret_gathers_timed_out_total", "Gathers that reached their timeout",
             gathers.timed_out);
  out.single("leveret_gathers_truncated_total", "Gathers answered early because of a size limit",
             gathers.truncated);
  out.single("leveret_gathers_abandoned_total", "Gathers ended because the requester was gone",
             gathers.abandoned);
  out.single("leveret_gathers_refused_total", "Gather requests refused at a limit",
             gathers.refused);
  out.single("leveret_gather_late_replies_total", "Replies dropped because their gather had ended",
             gathers.late_replies);
  out.single("leveret_gather_dropped_answers_total", "Answers that could not be delivered",
             gathers.dropped_answers);
}

void write_object_counts(Exposition& out, const BrokerTotals& stats) {
  std::uint64_t queues = 0;
  for (const auto& [name, vhost] : stats.vhosts) queues += vhost.queues;
  out.single("queues", "Queues", queues);
  out.single("connections", "Open connections", stats.clients.connections);
  out.single("channels", "Open channels", stats.clients.channels);
  out.single("consumers", "Consumers", stats.clients.consumers);
  out.single("leveret_oldest_unacked_age_seconds", "Age of the oldest unacked delivery",
             static_cast<double>(stats.clients.oldest_unacked_ms) / 1000);
}

void write_vhost_sizes(Exposition& out, const config::Catalog& catalog, const BrokerTotals& stats) {
  out.begin("leveret_vhost_message_bytes", "Bodies of the messages in a vhost");
  for (const auto& [key, vhost] : catalog.vhosts) {
    const auto sums = stats.vhosts.find(vhost.name);
    out.sample(Exposition::labels({{"vhost", vhost.name}}),
               sums == stats.vhosts.end() ? 0 : static_cast<double>(sums->second.message_bytes));
  }
  out.begin("leveret_vhost_max_bytes", "Size at which the publishers of a vhost are blocked");
  for (const auto& [key, vhost] : catalog.vhosts) {
    if (vhost.limits.max_bytes < 0) continue;
    out.sample(Exposition::labels({{"vhost", vhost.name}}),
               static_cast<double>(vhost.limits.max_bytes));
  }
}

void write_loop_times(Exposition& out, const std::vector<double>& seconds) {
  out.begin("leveret_loop_cpu_seconds_total", "CPU time of an event loop");
  for (std::size_t i = 0; i < seconds.size(); ++i) {
    const std::string name = i + 1 == seconds.size() ? "control" : std::to_string(i);
    out.sample(Exposition::labels({{"loop", name}}), seconds[i]);
  }
}

void write_store_metrics(Exposition& out, const BrokerContext& node, const NodeState& state) {
  out.histogram("leveret_confirm_latency_seconds", "Time from storing a message to its confirm",
                state.confirm_times, 1e6);
  out.histogram("leveret_fsync_seconds", "Time of a sync of the journal", state.sync_times, 1e6);
  out.single("leveret_journal_written_bytes_total", "Bytes written to the journal",
             state.counts[NodeCount::kWrittenBytes]);
  out.single("leveret_message_memory_bytes", "Memory that messages take", state.message_memory);
  out.begin("leveret_certificate_expiry_timestamp_seconds", "Expiry time of a certificate in use");
  const auto certificates = node.certificates.get();
  for (const auto& [file, end] : certificates->expiries)
    out.sample(Exposition::labels({{"file", file}}), static_cast<double>(end.at_s));
}

}  // namespace

HttpResponse answer_metrics(const Management& management, const HttpRequest& request) {
  BrokerContext& node = management.node;
  const auto settings = node.settings.get();
  const auto view = requested_view(*settings, request);
  if (!view) return HttpResponse(404);
  if (request.method != "GET" && request.method != "HEAD") return HttpResponse(405);
  const BrokerTotals stats(node);
  Exposition out(*view, request.query);
  write_identity_metrics(out, stats.node.nodes.front(), settings->compatibility);
  write_node_metrics(out, with_alarms_of_old_nodes(stats.node.nodes));
  if (out.wants("connection_churn_metrics")) write_churn_metrics(out, stats.node.counts);
  if (out.wants("auth_attempt_metrics")) write_logins(out, node, *node.users.get()->services);
  if (out.wants("")) {
    write_object_counts(out, stats);
    write_vhost_sizes(out, *node.registry.in_force(), stats);
    write_loop_times(out, stats.node.loop_cpu_seconds);
    write_clients_by_protocol(out, node, stats);
    write_message_totals(out, node, stats.node);
    write_deaths(out, stats.node.queues);
    write_gather_metrics(out, stats.node.gathers);
    write_retained_metrics(out, node.loops);
    write_federation_metrics(out, management.federation.list());
    write_finding_metrics(out, management);
    write_store_metrics(out, node, stats.node);
    write_cluster_metrics(out, node.replication_status());
    write_reload_metrics(out, node.reloads->status());
    out.single("leveret_config_drift",
               "Objects of the configuration file that are missing or differ",
               find_drift(node, *node.file_definitions.get()).size());
  }
  write_object_metrics(out, node, stats);
  return HttpResponse(200, out.take(), Exposition::kContentType);
}

}  // namespace leveret::server
