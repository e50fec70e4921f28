#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unistd.h>
#include <vector>

#include "config/listener_kinds.h"
#include "config/model/exchange_types.h"
#include "config/plugins.h"
#include "config/rabbitmq/compatible_version.h"
#include "config/rabbitmq/enabled_plugins.h"
#include "server/core/clients/loop_connections.h"
#include "server/core/control/control.h"
#include "server/management/api/clients/connections.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/node/findings.h"
#include "server/management/api/rate_samples.h"
#include "server/management/statistics/totals.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/process/logging.h"

// The broker as a whole: overview, node, features, and the process.

namespace leveret::server {
namespace {

// Some tools check for these feature flags before they use a broker.
constexpr std::array kFeatureFlags{"drop_unroutable_metric",
                                   "empty_basic_get_metric",
                                   "implicit_default_bindings",
                                   "maintenance_mode_status",
                                   "quorum_queue",
                                   "stream_queue",
                                   "user_limits",
                                   "virtual_host_metadata"};

const char* context_description(const std::string& protocol) {
  if (protocol.ends_with("web-amqp")) return "RabbitMQ Web AMQP";
  if (protocol.ends_with("web-mqtt")) return "RabbitMQ Web MQTT";
  if (protocol.ends_with("web-stomp")) return "RabbitMQ Web STOMP";
  return protocol.ends_with("prometheus") ? "RabbitMQ Prometheus" : "RabbitMQ Management";
}

// The built-in plugins, and those whose protocols have a listener.
std::vector<std::string_view> active_plugins(const BrokerContext& node) {
  const auto settings = node.settings.get();
  std::vector all(config::kBuiltInPlugins.begin(), config::kBuiltInPlugins.end());
  if (!settings->amqp10.enabled) std::erase(all, config::kAmqp10Plugin);
  if (node.started_with.event_exchange.enabled) all.push_back(config::kEventExchangePlugin);
  for (const config::Listener& listener : settings->other_listeners) {
    const std::string_view plugin = config::kind_of(listener).plugin;
    if (!plugin.empty() && std::find(all.begin(), all.end(), plugin) == all.end())
      all.push_back(plugin);
  }
  return all;
}

// The web listeners. As in RabbitMQ, only `monitoring` sees them.
void write_contexts(JsonWriter& out, const Call& call, const NodeFigures& node, bool with_node) {
  out.array("contexts", [&] {
    for (const NodeFigures::Listener& it : node.listeners) {
      if (!it.protocol.starts_with("http") || !call.has(Role::kMonitoring)) continue;
      out.object([&] {
        if (with_node) out.field("node", node.name).field("ssl_opts", kEmptyArray);
        out.field("description", context_description(it.protocol));
        out.field("path", "/").field("ip", it.address);
        out.field("port", std::to_string(it.port));
        if (it.tls) out.field("ssl", true);
      });
    }
  });
}

void write_node_listeners(JsonWriter& out, const NodeFigures& node) {
  out.objects("listeners", node.listeners, [&](const NodeFigures::Listener& it) {
    out.field("node", node.name).field("protocol", it.protocol).field("tls", it.tls);
    out.field("ip_address", it.address).field("port", it.port).field("socket_opts", kEmptyObject);
  });
}

void write_common(JsonWriter& out, const BrokerContext& node) {
  out.field("rabbitmq_version", api_version(node.settings.get()->compatibility))
      .field("erlang_version", "0")
      .field("erlang_full_version", "none");
  out.field("rates_mode", "basic");
  out.objects("exchange_types", config::kExchangeTypes, [&](std::string_view type) {
    out.field("name", type).field("description", type).field("enabled", true);
  });
}

void write_gather_counts(JsonWriter& out, const GatherCounts& gathers) {
  out.field("open", gathers.open).field("memory_bytes", gathers.memory_bytes);
  out.field("started", gathers.started)
      .field("completed", gathers.completed)
      .field("timed_out", gathers.timed_out)
      .field("truncated", gathers.truncated)
      .field("abandoned", gathers.abandoned);
  out.field("refused", gathers.refused)
      .field("late_replies", gathers.late_replies)
      .field("dropped_answers", gathers.dropped_answers);
}

HttpResponse get_overview(Call& call) {
  std::map<std::string_view, std::uint64_t> objects{
      {"channels", 0}, {"connections", 0}, {"consumers", 0}, {"exchanges", 0}, {"queues", 0}};
  const auto count_client = [&](const ConnectionState& connection) {
    if (!call.sees(connection)) return;
    ++objects["connections"];
    objects["channels"] += connection.channels.size();
  };
  const BrokerTotals stats(call.node, {.connection = count_client});
  const bool sees_all = call.has(Role::kMonitoring);
  std::map<std::string, Counts> counts, flows;
  for (const auto& [name, vhost] : stats.vhosts) {
    if (!call.sees(name)) continue;
    objects["consumers"] += vhost.consumers;
    objects["exchanges"] += vhost.exchanges;
    objects["queues"] += vhost.queues;
    if (sees_all) continue;
    counts[name] = vhost.counts;
    flows[name] = vhost.flow;
  }
  const Rates rates(call);
  const History& history = call.history;
  const Trend trend = sees_all ? history.of_total(stats.counts()) : history.of_vhosts(counts);
  const Trend flow = sees_all ? history.flow_of_total(stats.flow()) : history.flow_of_vhosts(flows);
  return call.object([&](JsonWriter& out) {
    write_common(out, call.node);
    write_contexts(out, call, stats.node.nodes.front(), /*with_node=*/true);
    out.field("node", call.node.name).field("cluster_name", call.node.cluster_name());
    out.field("product_name", "Leveret")
        .field("product_version", LEVERET_VERSION)
        .field("management_version", kRabbitmqVersion);
    out.field("disable_stats", false)
        .field("enable_queue_totals", false)
        .field("statistics_db_event_queue", 0);
    const std::string queue_type = call.node.settings.get()->default_queue_type;
    out.field("default_queue_type", queue_type.empty() ? "classic" : queue_type)
        .field("is_op_policy_updating_enabled", true);
    out.field("cluster_tags", kEmptyObject).field("node_tags", kEmptyObject);
    out.field(
        "sample_retention_policies",
        JsonWriter::Raw{R"({"global":[600,3600,86400],"basic":[60,3600,86400],"detailed":[60]})"});
    rates.message_stats(out, trend, /*always=*/true);
    rates.flow_totals(out, flow);
    out.object("queue_totals", [&] { rates.depths(out, trend); });
    out.object("object_totals", [&] {
      for (const auto& [name, count] : objects) out.field(name, count);
    });
    out.object("churn_rates", [&] { rates.churn(out, call.history.of(stats.node)); });
    if (!call.has(Role::kMonitoring)) return;
    write_discarded(out, call.node.losses().totals());
    out.object("gathers", [&] { write_gather_counts(out, stats.node.gathers); });
    write_node_listeners(out, stats.node.nodes.front());
  });
}

// Reports memory in Erlang's categories: "binary" is messages, objects have estimates, and
// "other_system" is the rest.
void write_memory(JsonWriter& out, const BrokerContext& node, const NodeState& state,
                  const NodeFigures& figures) {
  const bool runs_broker = figures.name == node.name;
  const std::uint64_t total = figures.memory;
  const std::uint64_t messages = runs_broker ? state.message_memory : 0;
  ObjectAccounts::List accounts;
  if (runs_broker) accounts = node.loops.control().part<Control>().accounts.all();
  std::uint64_t rest = total - messages;
  const auto take = [&](std::initializer_list<Held> kinds) {
    std::uint64_t bytes = 0;
    for (const auto& account : accounts) {
      for (const Held kind : kinds) bytes += account->bytes(kind);
    }
    bytes = std::min(bytes, rest);
    rest -= bytes;
    return bytes;
  };
  out.object("memory", [&] {
    out.field("strategy", "rss").field("binary", messages);
    out.field("connection_other", take({Held::kConnections}));
    out.field("connection_channels", take({Held::kChannels, Held::kConsumers, Held::kLinks}));
    out.field("queue_procs", take({Held::kQueues}));
    out.field("mnesia", take({Held::kExchanges, Held::kBindings}));
    out.field("other_system", rest);
    out.object("total",
               [&] { out.field("rss", total).field("allocated", total).field("erlang", total); });
    for (const char* key : {"connection_readers", "connection_writers", "quorum_queue_procs",
                            "plugins", "other_proc", "metrics", "mgmt_db", "other_ets", "msg_index",
                            "code", "atom", "allocated_unused", "reserved_unallocated"})
      out.field(key, 0);
  });
}

void write_node(JsonWriter& out, const Call& call, const NodeState& state,
                const NodeFigures& figures) {
  const BrokerContext& node = call.node;
  const auto settings = node.settings.get();
  const auto as_list = [](const std::string& file) { return split_words(file, ""); };
  out.field("name", figures.name)
      .field("type", "disc")
      .field("running", figures.is_running)
      .field("being_drained", false);
  out.field("mem_alarm", figures.has_memory_alarm).field("disk_free_alarm", figures.has_disk_alarm);
  out.field("partitions", kEmptyArray).field("cluster_links", kEmptyArray);
  if (!figures.is_measured) return;
  write_common(out, node);
  write_contexts(out, call, figures, /*with_node=*/false);
  write_node_listeners(out, figures);
  out.field("product_version", figures.version).field("store_format", node.store.store().format());
  out.field("uptime", figures.uptime_ms).field("os_pid", std::to_string(figures.pid));
  out.field("processors", figures.processors).field("loops", figures.loops).field("run_queue", 0);
  out.field("proc_used", figures.threads)
      .field("proc_total", kReportedThreadLimit)
      .field("net_ticktime", 60);
  out.field("mem_limit", figures.memory_limit).field("mem_calculation_strategy", "rss");
  out.field("disk_free_limit", figures.disk_limit).field("db_dir", figures.data_dir);
  out.field("fd_total", figures.descriptors_max)
      .field("sockets_total", figures.descriptors_max)
      .field("sockets_used", figures.connections);
  out.field("log_files", as_list(figures.log_file))
      .field("config_files", as_list(figures.config_file));
  out.field("enabled_plugins", active_plugins(node));
  out.objects("applications", std::array{"rabbit"}, [&](const char* name) {
    out.field("name", name)
        .field("description", "Leveret " + figures.version)
        .field("version", kRabbitmqVersion);
  });
  out.objects("auth_mechanisms", config::kAuthMechanisms, [&](std::string_view name) {
    out.field("name", name)
        .field("description", name)
        .field("enabled", has_word(settings->auth.methods.mechanisms, name));
  });
  const Rates rates(call);
  const Trend trend = call.history.of(figures);
  rates.resources(out, trend);
  rates.churn(out, trend);
  if (call.asks("memory")) write_memory(out, node, state, figures);
}

// The UI and leveretctl rely on the leader being first.
HttpResponse get_nodes(Call& call) {
  const NodeState state(call.node);
  Listing list(call);
  for (const NodeFigures& figures : state.nodes) {
    if (selects(call, "node", figures.name))
      list.add([&](JsonWriter& out) { write_node(out, call, state, figures); });
  }
  return list.answer(call.parts.contains("node"));
}

const NodeFigures& named_node(const Call& call, const NodeState& state) {
  const auto at = std::ranges::find(state.nodes, call["node"], &NodeFigures::name);
  require_found(at != state.nodes.end());
  return *at;
}

HttpResponse get_memory(Call& call) {
  const NodeState state(call.node);
  const NodeFigures& figures = named_node(call, state);
  return call.object([&](JsonWriter& out) {
    if (figures.is_measured) return write_memory(out, call.node, state, figures);
    out.field("memory", "not_available");
  });
}

HttpResponse list_attempts(Call& call) {
  auto tallies = call.node.users.get()->services->attempts.tallies();
  // The leader checks all logins.
  if (named_node(call, NodeState(call.node)).name != call.node.name) tallies.fill({});
  Listing list(call);
  for (std::size_t i = 0; i < tallies.size(); ++i) {
    if (!call.node.serves(LoginAttempts::kProtocols[i])) continue;
    list.add([i, tally = tallies[i]](JsonWriter& out) {
      out.field("protocol", LoginAttempts::kProtocols[i])
          .field("auth_attempts", tally.succeeded + tally.failed);
      out.field("auth_attempts_succeeded", tally.succeeded)
          .field("auth_attempts_failed", tally.failed);
    });
  }
  return list.answer();
}

HttpResponse list_feature_flags(Call& call) {
  Listing list(call);
  for (const char* name : kFeatureFlags) {
    list.add([name](JsonWriter& out) {
      out.field("name", name).field("state", "enabled").field("stability", "required");
      out.field("desc", "").field("doc_url", "").field("provided_by", "rabbit");
    });
  }
  return list.answer();
}

HttpResponse enable_feature_flag(Call& call) {
  if (call["name"] != "all" && !has_word(kFeatureFlags, call["name"]))
    throw std::invalid_argument("unsupported");
  return HttpResponse();
}

// RabbitMQ lists the scripts of its management UI here.
HttpResponse list_extensions(Call& call) {
  Listing list(call);
  list.add([](JsonWriter& out) { out.field("javascript", "main.js"); });
  return list.answer();
}

HttpResponse get_process(Call& call) {
  const ProgressWatch::Stall stall = call.node.progress().stall();
  return call.object([&](JsonWriter& out) {
    out.field("node", call.node.name)
        .field("pid", ::getpid())
        .field("serving", call.node.serving && !call.node.loops.stopping());
    if (!stall.problem.empty()) out.field("stalled", stall.problem);
    if (stall.is_hang) out.field("problem", stall.problem);
  });
}

void disconnect_all_clients(BrokerContext& node) {
  for (std::uint16_t i = 0; i < node.loops.count(); ++i)
    call_on(node.loops.at(i),
            [](Loop& loop) { connections_of(loop).interrupt_all(shutdown_error()); });
  // This finds the connections that were moving between loops. They hold no messages.
  close_connections_if(
      node, [](const Connection&) { return true; },
      "broker forced connection closure with reason 'shutdown'");
}

HttpResponse control_process(Call& call) {
  // A reset deletes every message, so a stolen password must not be enough for these actions.
  if (call.user.source != Identity::Source::kLocal)
    throw ApiError::not_authorised("only over the local socket");
  const std::string& action = call["action"];
  if (action == "stop") {
    call.management.shut_down();
  } else if (action == "rotate_logs") {
    if (const std::string failure = reopen_log_and_wait(); !failure.empty())
      throw ApiError::unavailable(failure);
  } else if (action == "reset") {
    if (call.node.serving)
      throw std::invalid_argument("the application must be stopped first, with stop_app");
    call.node.registry.reset();
  } else {
    require_found(action == "start_app" || action == "stop_app");
    call.node.serving = action == "start_app";
    call.management.shovels.set_running(call.node.serving);
    call.management.federation.set_running(call.node.serving);
    if (!call.node.serving) disconnect_all_clients(call.node);
  }
  return HttpResponse();
}

}  // namespace

Endpoints node_endpoints() {
  using enum Role;
  const auto none = [](Call& call) { return Listing(call).answer(); };
  return {
      {"GET", "overview", kManagement, get_overview},
      {"GET", "nodes/:node?", kMonitoring, get_nodes},
      {"GET", "nodes/:node/memory", kMonitoring, get_memory},
      {"GET", "auth/attempts/:node", kMonitoring, list_attempts},
      {"GET", "feature-flags", kManagement, list_feature_flags},
      {"PUT", "feature-flags/:name/enable", kAdministrator, enable_feature_flag},
      {"GET", "deprecated-features/:used?", kManagement, none},
      {"GET", "extensions", kManagement, list_extensions},
      // Leveret does not have the stream protocol, so these lists are always empty.
      {"GET", "stream/connections/:vhost?", kManagement, none},
      {"GET", "stream/publishers/:vhost?", kManagement, none},
      {"GET", "stream/consumers/:vhost?", kManagement, none},
      {"GET", "process", kManagement, get_process},
      {"POST", "process/:action", kAdministrator, control_process},
  };
}

}  // namespace leveret::server
