#include "server/tools/ctl/migrate/checks.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "config/model/link_sections.h"
#include "config/model/pattern.h"
#include "config/plugins.h"
#include "config/rabbitmq/enabled_plugins.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/interaction.h"

namespace leveret::ctl::migration {
namespace {

// A message takes about this much disk space besides its body and properties.
constexpr std::int64_t kStoredMessageOverhead = 100;

// Plug-ins whose work Leveret does itself, or whose objects the import reports.
constexpr std::array kCoveredPlugins{"rabbitmq_amqp1_0",
                                     "rabbitmq_management",
                                     "rabbitmq_management_agent",
                                     "rabbitmq_web_dispatch",
                                     "rabbitmq_prometheus",
                                     "rabbitmq_federation",
                                     "rabbitmq_federation_common",
                                     "rabbitmq_federation_management",
                                     "rabbitmq_federation_prometheus",
                                     "rabbitmq_exchange_federation",
                                     "rabbitmq_queue_federation",
                                     "rabbitmq_shovel",
                                     "rabbitmq_shovel_management",
                                     "rabbitmq_auth_mechanism_ssl",
                                     "rabbitmq_consistent_hash_exchange",
                                     "rabbitmq_random_exchange",
                                     "rabbitmq_recent_history_exchange",
                                     "rabbitmq_message_deduplication",
                                     "rabbitmq_delayed_message_exchange"};

// "a, b, c and 4 more"
std::string some_of(const std::vector<std::string>& names) {
  constexpr std::ptrdiff_t kNamesShown = 3;
  const std::ptrdiff_t shown = std::min(std::ssize(names), kNamesShown);
  const std::string first = fmt::to_string(fmt::join(names.begin(), names.begin() + shown, ", "));
  return shown == std::ssize(names)
             ? first
             : fmt::format("{} and {} more", first, std::ssize(names) - shown);
}

// RabbitMQ's plugin for connections such as "Web MQTT 3-1-1". Empty: Leveret lacks the protocol.
std::string plugin_of_protocol(std::string_view name) {
  const std::string prefix = name.starts_with("Web ") ? "rabbitmq_web_" : "rabbitmq_";
  if (name.find("MQTT") != name.npos) return prefix + "mqtt";
  return name.find("STOMP") != name.npos ? prefix + "stomp" : "";
}

// RabbitMQ 3's plugin writes the version with a dot.
bool is_amqp10(std::string_view protocol) {
  return protocol.ends_with("AMQP 1-0") || protocol.ends_with("AMQP 1.0");
}

std::set<std::string> plugins_of(auto& broker) {
  std::set<std::string> plugins;
  for (const JsonFields& node : broker.list("nodes?columns=enabled_plugins")) {
    for (const std::string& plugin : node.words("enabled_plugins")) plugins.insert(plugin);
  }
  return plugins;
}

std::set<std::string> names_in(const Rows& rows) {
  std::set<std::string> names;
  for (const JsonFields& row : rows) names.insert(row.text("name"));
  return names;
}

class Inspection {
 public:
  Inspection(const Settings& settings, OldBroker& from, const NewBroker& to, Findings* findings)
      : settings_(settings), old_(from), new_(to), findings_(*findings), queues_(from.queues()) {}

  std::string run() {
    check_access();
    for (const std::string& node : old_.nodes().stopped) {
      findings_.notes.push_back(
          fmt::format("RabbitMQ's node {} is down. The bindings of its queues may be missing in "
                      "Leveret until it is back, so do not move their publishers yet.",
                      node));
    }
    const std::map<QueueName, QueueFacts> there = new_.queues();
    for (const ShovelStatus& shovel : new_.shovels()) shovels_[shovel.name] = shovel;
    for (const QueueFacts& queue : queues_) {
      const auto twin = there.find(queue.id());
      try {
        check_queue(queue, twin == there.end() ? nullptr : &twin->second);
      } catch (const server::AmqpRefusal& refusal) {
        if (refusal.code == protocol::ReplyCode::kAccessRefused)
          refuse_access(queue.id().vhost, refusal.what());
        findings_.notes.push_back(
            fmt::format("The {} cannot be read now: {}", queue.shown(), refusal.what()));
      }
    }
    for (const auto& [text, names] : notes_)
      findings_.notes.push_back(fmt::format("{} Affected: {}.", text, some_of(names)));
    if (streamed_ > 0) {
      findings_.notes.emplace_back(
          "The copies of stream messages get new arrival times, and can get other offsets.");
    }
    check_clients();
    check_plugins();
    check_disk();
    check_amqp_address();
    return fmt::format("To move: {} in {}, and about {} in {}.", count_of(queued_, "message"),
                       count_of(plain_queues_, "queue"), count_of(streamed_, "message"),
                       count_of(streams_, "stream"));
  }

 private:
  [[noreturn]] void refuse_access(const std::string& vhost, std::string_view why) const {
    if (why.find("Login was refused") != why.npos) {
      throw Failure(EX_NOPERM, fmt::format("{} refuses the login of user '{}'. Check the password, "
                                           "and that this is RabbitMQ's AMQP address.",
                                           old_.amqp_url().shown(), *old_.amqp_url().user));
    }
    throw Failure(
        EX_NOPERM,
        fmt::format("User '{1}' cannot read all queues of RabbitMQ's vhost '{0}': {2}. To "
                    "allow it, run: rabbitmqctl set_permissions -p '{0}' '{1}' '.*' '.*' "
                    "'.*'",
                    vhost, *old_.amqp_url().user, why));
  }

  void check_access() {
    if (settings_.vhost && !names_in(old_.list("vhosts?columns=name")).contains(*settings_.vhost))
      throw Failure(EX_USAGE, fmt::format("RabbitMQ has no vhost '{}'.", *settings_.vhost));
    // The users of other auth backends are not listed. Their shovels report a missing permission.
    std::map<std::string, config::Pattern> readable;
    for (const JsonFields& row : old_.list("permissions")) {
      std::string ignored;
      if (row.text("user") != old_.amqp_url().user) continue;
      if (const auto pattern = config::Pattern::compile(row.text("read"), &ignored))
        readable.emplace(row.text("vhost"), *pattern);
    }
    for (const QueueFacts& queue : queues_) {
      if (queue.is_temporary()) continue;
      const auto& [vhost, name] = queue.id();
      if (readable.contains(vhost) && !readable.at(vhost).matches(name))
        refuse_access(vhost, fmt::format("the read permission does not match '{}'", name));
      try {
        old_.connect(vhost);
        connected_vhost_ = vhost;
      } catch (const server::AmqpRefusal& refusal) {
        refuse_access(vhost, refusal.what());
      }
    }
  }

  // Behind a port mapping, the listener's port can belong to another broker, even to Leveret.
  void check_amqp_address() {
    if (connected_vhost_.empty()) return;
    old_.connect(connected_vhost_);
    if (old_.await_connection(old_.connection_name())) return;
    throw Failure(EX_USAGE, fmt::format("{} and {} are not the same broker. Give RabbitMQ's AMQP "
                                        "address with --amqp-url.",
                                        old_.amqp_url().shown(), settings_.management.shown()));
  }

  void note(const QueueFacts& queue, const std::string& text) {
    notes_[text].push_back(queue.shown());
  }

  void check_queue(const QueueFacts& queue, const QueueFacts* twin) {
    if (queue.is_temporary()) return check_temporary_queue(queue);
    if (queue.is_down())
      note(queue,
           "The messages of a queue that is down are not counted, and move when it is back.");
    if (queue.is_stream()) return check_stream(queue, twin);
    const OldBroker::Depth depth = queue.is_down() ? OldBroker::Depth() : old_.depth(queue.id());
    ++plain_queues_;
    queued_ += depth.ready;
    bytes_ += queue.figure("message_bytes") + depth.ready * kStoredMessageOverhead;
    if (queue.limit("delivery-limit") == 0) {
      findings_.problems.push_back(fmt::format(
          "The {} has a delivery limit of 0. If its move is interrupted, RabbitMQ drops or "
          "dead-letters the messages that are under way. Let its consumers empty it first.",
          queue.shown()));
    }
    if (config::belongs_to_downstream(queue.id().name))
      note(queue,
           "Another broker federates from RabbitMQ. Point its upstream at Leveret before you move "
           "the publishers.");
    if (queue.sets("message-ttl"))
      note(queue,
           "The TTL of a moved message starts again. Delay queues keep their messages until they "
           "are due.");
    if (queue.sets("expires"))
      note(queue, "The expiry of a queue in Leveret is renewed only while this command runs.");
    if (queue.type() == "quorum" && is_version_4()) {
      note(queue,
           "Leveret's quorum queues have priorities without an argument only "
           "with compatibility.quorum_queues: rabbitmq_4.");
    }
  }

  bool is_version_4() const {
    const std::string version = old_.overview().text_or("rabbitmq_version");
    return whole_number<int>(split_at(version, '.').first).value_or(0) >= 4;
  }

  void check_temporary_queue(const QueueFacts& queue) {
    const OldBroker::Depth depth =
        queue.is_exclusive() ? OldBroker::Depth() : old_.depth(queue.id());
    if (depth.ready == 0 || depth.consumers > 0) {
      return note(queue,
                  "Exclusive, auto-delete and server-named queues are not moved; their clients "
                  "declare them again.");
    }
    findings_.problems.push_back(
        fmt::format("The {} is auto-delete or server-named, so its {} cannot be moved. Consume or "
                    "purge them.",
                    queue.shown(), count_of(depth.ready, "message")));
  }

  void check_stream(const QueueFacts& stream, const QueueFacts* twin) {
    const StreamEnd end = stream.is_down() ? StreamEnd() : old_.stream_end(stream.id());
    const bool is_empty_there = twin == nullptr || twin->figure("next_offset") == 0;
    std::optional<std::int64_t> copied = new_.saved_offset(stream.id());
    if (const auto at = shovels_.find(new_.name_for(stream.id())); at != shovels_.end())
      copied = at->second.next_offset.value_or(copied.value_or(0));
    const std::int64_t left = std::clamp<std::int64_t>(
        end.offset - (is_empty_there ? 0 : copied.value_or(0)), 0, end.offset);
    // Retention may have removed the first messages. A count of 0 is merely stale.
    const std::int64_t count = stream.is_down() ? 0 : old_.depth(stream.id()).ready;
    const std::int64_t messages = count > 0 ? std::min(left, count) : left;
    ++streams_;
    streamed_ += messages;
    bytes_ += messages * (end.message_bytes + kStoredMessageOverhead);
    if (!is_empty_there && !copied && (end.offset > 0 || stream.is_down())) {
      findings_.problems.push_back(fmt::format(
          "The {} already has messages in Leveret, which this command has not copied. All messages "
          "of RabbitMQ's stream would be appended to them.",
          stream.shown()));
    }
    if (stream.sets("max-length-bytes"))
      note(stream, "The size limit of a stream can hold fewer messages in Leveret.");
  }

  // Without clients, the queues may still have messages of clients that have left.
  void check_amqp10(std::int64_t clients) {
    if (clients > 0 && !has_word(plugins_of(new_), config::kAmqp10Plugin)) {
      findings_.problems.push_back(fmt::format(
          "RabbitMQ has {} with AMQP 1.0, which is turned off in Leveret. Remove `amqp10: off`.",
          count_of(clients, "connection")));
    }
    const bool is_served = is_version_4() || has_word(plugins_of(old_), config::kAmqp10Plugin);
    if (clients == 0 && (!is_served || queued_ + streamed_ == 0)) return;
    findings_.notes.emplace_back(
        "Messages that were published with AMQP 1.0 are converted to AMQP 0-9-1 when they move. "
        "They "
        "keep their bodies, but lose properties such as `subject` and `to`, and the types of their "
        "IDs. If that matters, let their consumers empty those queues first.");
  }

  void check_clients() {
    std::map<std::string, std::int64_t> by_protocol;
    for (const JsonFields& client : old_.clients()) ++by_protocol[client.text_or("protocol")];
    std::int64_t amqp10_clients = 0;
    for (const auto& [name, count] : by_protocol) {
      if (is_amqp10(name)) {
        amqp10_clients += count;
        continue;
      }
      if (name.empty() || name.ends_with("0-9-1") || name.ends_with("0-9") || name.ends_with("0-8"))
        continue;
      if (const std::string plugin = plugin_of_protocol(name); !plugin.empty()) {
        if (plugins_of(new_).contains(plugin)) continue;
        findings_.problems.push_back(fmt::format(
            "RabbitMQ has {} with the protocol {}, for which Leveret has no listener. Add one to "
            "`listeners`.",
            count_of(count, "connection"), name));
        continue;
      }
      findings_.problems.push_back(
          fmt::format("RabbitMQ has {} with the protocol {}, which Leveret does not speak.",
                      count_of(count, "connection"), name));
    }
    check_amqp10(amqp10_clients);
    for (const JsonFields& exchange : old_.list("exchanges?columns=vhost,name,type")) {
      if (exchange.text("type") != "x-delayed-message") continue;
      findings_.notes.push_back(
          fmt::format("The messages that wait in {} move when their delay is over.",
                      QueueName{exchange.text("vhost"), exchange.text("name")}.shown("exchange")));
    }
  }

  void check_plugins() {
    std::set<std::string> others;
    for (const std::string& plugin : plugins_of(old_)) {
      if (has_word(kCoveredPlugins, plugin) || old_.is_leveret()) continue;
      if (!config::is_optional_plugin(plugin)) {
        others.insert(plugin);
      } else if (!plugins_of(new_).contains(plugin)) {
        findings_.notes.push_back(
            fmt::format("RabbitMQ has {} enabled. {}", plugin,
                        plugin == config::kEventExchangePlugin
                            ? "To get events in Leveret, set `event_exchange: true`."
                            : "Leveret has this protocol, but no listener for it."));
      }
      if (plugin == "rabbitmq_mqtt") {
        findings_.notes.emplace_back("Retained MQTT messages are not moved.");
      }
    }
    if (others.empty()) return;
    findings_.notes.push_back(fmt::format(
        "These plugins and their settings are not carried over: {}.", fmt::join(others, ", ")));
  }

  void check_disk() {
    constexpr std::int64_t kMebibyte = 1 << 20;
    for (const JsonFields& node : new_.list("nodes?columns=name,disk_free,disk_free_limit")) {
      if (!node.has("disk_free") || !node.has("disk_free_limit")) continue;
      const std::int64_t usable =
          std::max<std::int64_t>(node.integer("disk_free") - node.integer("disk_free_limit"), 0);
      if (bytes_ <= usable) continue;
      findings_.problems.push_back(fmt::format(
          "The messages need about {} MiB, and node {} has {} MiB above its disk_free_limit. Make "
          "more space, or start consumers on Leveret.",
          (bytes_ + kMebibyte - 1) / kMebibyte, node.text("name"), usable / kMebibyte));
    }
  }

  const Settings& settings_;
  OldBroker& old_;
  const NewBroker& new_;
  Findings& findings_;
  const std::vector<QueueFacts> queues_;
  std::map<std::string, ShovelStatus> shovels_;            // of an earlier run, by name
  std::map<std::string, std::vector<std::string>> notes_;  // each with the queues it is about
  std::string connected_vhost_;
  std::int64_t plain_queues_ = 0, streams_ = 0;
  std::int64_t queued_ = 0, streamed_ = 0, bytes_ = 0;
};

}  // namespace

std::string check_brokers(const Settings& settings, OldBroker& from, const NewBroker& to,
                          Findings* findings) {
  return Inspection(settings, from, to, findings).run();
}

}  // namespace leveret::ctl::migration
