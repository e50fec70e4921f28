#include <cstdint>
#include <fmt/format.h>
#include <functional>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/table.h"

// The broker's status, under the headings and JSON keys of rabbitmqctl, which scripts look for.

namespace leveret::ctl {
namespace {

// The node that the command has reached. The leader, which is first, answers for a node of 0.4.0.
JsonFields reached_node(const Invocation& call, const Rows& nodes) {
  if (nodes.size() <= 1) return nodes.at(0);
  const std::string name = call.get("process").text("node");
  for (const JsonFields& node : nodes) {
    if (node.text("name") == name && node.has("uptime")) return node;
  }
  return nodes.front();
}

class NodeStatus {
 public:
  explicit NodeStatus(const Invocation& call)
      : nodes_(call.list("nodes?memory=true")),
        node_(reached_node(call, nodes_)),
        overview_(call.get("overview")),
        vhosts_(call.list("vhosts?disable_stats=true").size()),
        flags_(call.list("feature-flags")) {
    for (const JsonFields& node : nodes_) {
      if (node.flag("mem_alarm")) alarms_.emplace_back(node.text("name"), "memory");
      if (node.flag("disk_free_alarm")) alarms_.emplace_back(node.text("name"), "disk");
    }
  }

  void write_node(JsonWriter& out) const {
    write_versions(out, node_);
    out.field("store_format", node_.find("store_format"));
    out.field("uptime", node_.integer("uptime") / 1000)
        .field("pid", node_.integer("os_pid"))
        .field("os", "Linux")
        .field("is_under_maintenance", false);
    for (const char* key :
         {"run_queue", "memory", "disk_free", "disk_free_limit", "config_files", "log_files"})
      out.field(key, node_.find(key));
    out.field("active_plugins", node_.find("enabled_plugins"))
        .field("data_directory", node_.find("db_dir"));
    out.field("vm_memory_high_watermark_limit", node_.find("mem_limit"));
    out.object("vm_memory_high_watermark_setting",
               [&] { out.field("absolute", node_.find("mem_limit")); });
    out.object("processes", [&] {
      out.field("used", node_.find("proc_used")).field("limit", node_.find("proc_total"));
    });
    out.object("file_descriptors", [&] {
      out.field("total_used", node_.find("fd_used")).field("total_limit", node_.find("fd_total"));
      out.field("sockets_used", node_.find("sockets_used"))
          .field("sockets_limit", node_.find("sockets_total"));
    });
    out.object("totals", [&] {
      out.field("virtual_host_count", vhosts_)
          .field("connection_count", total("connections"))
          .field("queue_count", total("queues"));
    });
    write_alarms(out);
    write_listeners(out, "listeners", node_);
  }

  void write_cluster(JsonWriter& out) const {
    out.field("cluster_name", overview_.find("cluster_name"))
        .field("running_nodes", members(/*only_running=*/true))
        .field("disk_nodes", members(/*only_running=*/false));
    out.field("ram_nodes", server::kEmptyArray).field("partitions", server::kEmptyObject);
    write_alarms(out);
    const auto by_node = [&](const char* field, const auto& write) {
      out.object(field, [&] {
        for (const JsonFields& node : nodes_) {
          if (node.has("uptime")) write(node.text("name"), node);
        }
      });
    };
    by_node("listeners",
            [&](const auto& name, const auto& node) { write_listeners(out, name, node); });
    by_node("versions", [&](const auto& name, const auto& node) {
      out.object(name, [&] { write_versions(out, node); });
    });
    by_node("maintenance_status",
            [&](const auto& name, const auto&) { out.field(name, "not under maintenance"); });
    out.array("feature_flags", [&] {
      for (const JsonFields& flag : flags_) out.value(flag.all());
    });
  }

  void print_node() const {
    section("Runtime", {"OS PID: " + node_.text("os_pid"),
                        fmt::format("Uptime (seconds): {}", node_.integer("uptime") / 1000),
                        "Product: Leveret " + version_of(node_),
                        "RabbitMQ version: " + node_.text("rabbitmq_version"),
                        "Node name: " + name_, "Event loops: " + cell_text(node_, "loops")});
    section("Plugins", node_.words("enabled_plugins"));
    std::vector<std::string> data{"Node data directory: " + node_.text("db_dir")};
    if (node_.has("store_format"))
      data.push_back("Store format: " + cell_text(node_, "store_format"));
    section("Data directory", data);
    section("Config files", node_.words("config_files"));
    section("Log file(s)", node_.words("log_files"));
    section("Alarms", alarm_lines());
    section("Memory", {"Total memory used: " + gigabytes("mem_used"),
                       "Memory high watermark: " + gigabytes("mem_limit")});
    section("File Descriptors", {fmt::format("Total: {}, limit: {}", node_.integer("fd_used"),
                                             node_.integer("fd_total"))});
    section("Free Disk Space", {"Low free disk space watermark: " + gigabytes("disk_free_limit"),
                                "Free disk space: " + gigabytes("disk_free")});
    section("Totals", {fmt::format("Connection count: {}", total("connections")),
                       fmt::format("Queue count: {}", total("queues")),
                       fmt::format("Virtual host count: {}", vhosts_)});
    print_listeners();
  }

  void print_cluster() const {
    section("Basics", {"Cluster name: " + overview_.text("cluster_name")});
    section("Disk Nodes", members(/*only_running=*/false));
    section("Running Nodes", members(/*only_running=*/true));
    std::vector<std::string> versions;
    for (const JsonFields& node : nodes_) {
      if (node.has("uptime"))
        versions.push_back(node.text("name") + ": Leveret " + version_of(node));
    }
    section("Versions", versions);
    section("Alarms", alarm_lines());
    section("Network Partitions", {});
    print_listeners();
  }

  void write_ports(JsonWriter& out) const {
    write_listeners(out.field("result", "ok"), "listeners", node_);
  }

  void print_listeners() const {
    std::vector<std::string> lines;
    for (const JsonFields& it : listeners_of(node_))
      lines.push_back(fmt::format("Interface: {}, port: {}, protocol: {}, purpose: {}",
                                  it.text("ip_address"), it.integer("port"), it.text("protocol"),
                                  purpose(it)));
    section("Listeners", lines);
  }

 private:
  static void section(const char* heading, const std::vector<std::string>& lines) {
    print_out("{}\n\n", heading);
    for (const std::string& line : lines) print_out("{}\n", printable(line));
    print_out("{}\n", lines.empty() ? "(none)\n" : "");
  }

  static const char* purpose(const JsonFields& listener) {
    const std::string protocol = listener.text("protocol");
    if (protocol.starts_with("amqp")) return "AMQP 0-9-1";
    if (protocol.starts_with("mqtt")) return "MQTT";
    if (protocol.starts_with("stomp")) return "STOMP";
    if (protocol.ends_with("web-amqp")) return "AMQP 0-9-1 over WebSockets";
    if (protocol.ends_with("web-mqtt")) return "MQTT over WebSockets";
    if (protocol.ends_with("web-stomp")) return "STOMP over WebSockets";
    return protocol.ends_with("prometheus") ? "metrics" : "HTTP API";
  }

  std::vector<std::string> alarm_lines() const {
    std::vector<std::string> lines;
    lines.reserve(alarms_.size());
    for (const auto& [node, resource] : alarms_)
      lines.push_back(node == name_ ? resource : fmt::format("{} on node {}", resource, node));
    return lines;
  }

  std::vector<std::string> members(bool only_running) const {
    std::vector<std::string> names;
    for (const JsonFields& node : nodes_) {
      if (!only_running || node.flag("running")) names.push_back(node.text("name"));
    }
    return names;
  }

  // A broker of 0.4.0 has these two only in its overview.
  std::string version_of(const JsonFields& node) const {
    return (node.has("product_version") ? node : overview_).text("product_version");
  }
  Rows listeners_of(const JsonFields& node) const {
    return (node.has("listeners") ? node : overview_).objects("listeners");
  }

  std::int64_t total(const char* of) const { return overview_.object("object_totals").integer(of); }
  std::string gigabytes(const char* key) const {
    return fmt::format("{:.4f} gb", static_cast<double>(node_.integer(key)) / 1e9);
  }

  void write_versions(JsonWriter& out, const JsonFields& node) const {
    for (const char* key : {"rabbitmq_version", "erlang_version", "product_name"})
      out.field(key, overview_.find(key));
    out.field("product_version", version_of(node));
  }

  void write_alarms(JsonWriter& out) const {
    out.objects("alarms", alarms_, [&](const auto& alarm) {
      out.field("type", "resource_limit")
          .field("resource", alarm.second)
          .field("node", alarm.first);
    });
  }

  void write_listeners(JsonWriter& out, std::string_view field, const JsonFields& node) const {
    out.objects(field, listeners_of(node), [&](const JsonFields& it) {
      for (const char* key : {"node", "port", "protocol"}) out.field(key, it.find(key));
      out.field("interface", it.find("ip_address")).field("purpose", purpose(it));
    });
  }

  const Rows nodes_;
  const JsonFields node_;
  const JsonFields overview_;
  const std::size_t vhosts_;
  const Rows flags_;
  const std::string name_ = node_.text("name");
  std::vector<std::pair<std::string, std::string>> alarms_;  // node and resource
};

template <auto print, auto write>
void show_status(const Invocation& call) {
  const NodeStatus status(call);
  if (!call.wants_json()) return (status.*print)();
  print_out("{}\n", server::json_object(std::bind_front(write, &status)));
}

}  // namespace

void print_node_status(const Invocation& call) {
  show_status<&NodeStatus::print_node, &NodeStatus::write_node>(call);
}

void print_cluster_status(const Invocation& call) {
  show_status<&NodeStatus::print_cluster, &NodeStatus::write_cluster>(call);
}

void print_listeners(const Invocation& call) {
  show_status<&NodeStatus::print_listeners, &NodeStatus::write_ports>(call);
}

}  // namespace leveret::ctl
