#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "config/rabbitmq/health_checks.h"
#include "server/core/queues/inspection/balance_check.h"
#include "server/management/api/endpoints.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

// `failure` is the reason for a 503, or null if the check has passed.
HttpResponse health_response(
    const char* failure, const Call::Write& more = [](JsonWriter&) {}) {
  return HttpResponse(failure == nullptr ? 200 : 503, json_object([&](JsonWriter& out) {
                        out.field("status", failure == nullptr ? "ok" : "failed");
                        if (failure != nullptr) out.field("reason", failure);
                        more(out);
                      }));
}

// Returns the failure if the broker makes no progress. Unlike call_on(), this ends if a loop hangs.
std::optional<HttpResponse> find_stall(Call& call) {
  Loops& loops = call.node.loops;
  for (std::uint16_t i = 0; i <= loops.count(); ++i) {
    const auto answer = std::make_shared<std::promise<void>>();
    const std::future<void> answered = answer->get_future();
    loops.at(i).post([answer](Loop&) { answer->set_value(); });
    do {
      if (loops.stopping()) return health_response("The broker is shutting down");
      const std::string problem = call.node.progress().stall().problem;
      if (!problem.empty())
        return health_response(("The broker makes no progress: " + problem).c_str());
    } while (answered.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready);
  }
  return std::nullopt;
}

// Passes if the broker makes progress.
HttpResponse check_loops(Call& call) {
  return find_stall(call).value_or(health_response(nullptr));
}

std::string why_not_current(const replication::PeerStatus& peer) {
  if (peer.has_lost_data) return "has lost its data, and must be removed and added";
  if (!peer.reachable) return "is not reachable";
  if (peer.is_too_old) return "runs a release that cannot read the data";
  if (peer.has_disk_alarm) return "is short of disk space";
  if (!peer.damage.empty()) return "has damaged files: " + peer.damage;
  if (peer.fetches_files) return "is fetching the data files";
  if (peer.bytes_behind == 0) return "is starting, is stopping or does not answer";
  return fmt::format("is {} bytes and {} ms behind", peer.bytes_behind, peer.ms_behind);
}

HttpResponse check_quorum(Call& call) {
  const replication::Status status = call.node.replication_status();
  if (!status.is_critical()) return check_loops(call);
  std::string reason = "The cluster would lose its majority if another node was stopped";
  std::vector<std::string> names;
  for (const replication::PeerStatus& peer : status.peers) {
    if (!peer.votes || peer.is_current) continue;
    names.push_back(peer.name);
    reason += fmt::format(". Node {} {}", peer.name, why_not_current(peer));
  }
  if (names.empty()) reason += ". It has only two voting nodes";
  return health_response(reason.c_str(), [&](JsonWriter& out) { out.field("nodes", names); });
}

// A broker runs only in a cluster that has formed, but a removed node may still relay to it.
HttpResponse check_membership(Call& call) {
  const std::string& follower = call.request.peer.relaying_node;
  if (follower.empty()) return check_loops(call);
  const replication::Status status = call.node.replication_status();
  return std::ranges::count(status.peers, follower, &replication::PeerStatus::name) > 0
             ? check_loops(call)
             : health_response("This node is not a member of the cluster");
}

// `only_local`: only the alarms of the node that the request was sent to count.
HttpResponse check_alarms(Call& call, bool only_local) {
  if (call.node.progress().stall().is_hang) return check_loops(call);
  const Alarms::State alarms = alarm_state(call.node);
  std::vector<std::pair<std::string, const char*>> low;  // node and resource
  if (alarms.memory_low) low.emplace_back(call.node.name, "memory");
  if (alarms.disk_low && alarms.low_disks.empty()) low.emplace_back(call.node.name, "disk");
  for (const LowDisk& disk : alarms.low_disks) low.emplace_back("rabbit@" + disk.node, "disk");
  if (only_local) {
    const std::string& follower = call.request.peer.relaying_node;
    const std::string asked = follower.empty() ? call.node.name : "rabbit@" + follower;
    std::erase_if(low, [&asked](const auto& alarm) { return alarm.first != asked; });
  }
  if (low.empty()) return check_loops(call);
  const char* reason = only_local || alarms.low_disks.empty()
                           ? "There are alarms in effect on the node"
                           : "There are alarms in effect in the cluster";
  return health_response(reason, [&](JsonWriter& out) {
    out.objects("alarms", low, [&](const auto& alarm) {
      out.field("node", alarm.first).field("resource", alarm.second);
    });
  });
}

HttpResponse check_port(Call& call) {
  const auto wanted = whole_number<std::uint16_t>(call["port"]);
  if (!wanted) throw std::invalid_argument("Invalid port");
  std::set<std::uint16_t> ports;
  for (const BrokerContext::Port& port : call.node.ports()) ports.insert(port.where.port);
  if (ports.contains(*wanted))
    return health_response(nullptr, [&](JsonWriter& out) { out.field("port", wanted); });
  return health_response("No active listener", [&](JsonWriter& out) {
    out.field("missing", wanted).field("ports", std::vector(ports.begin(), ports.end()));
  });
}

HttpResponse check_protocols(Call& call) {
  Query aliases{{"amqp091", "amqp"},
                {"amqp0-9-1", "amqp"},
                {"amqp0.9.1", "amqp"},
                {"amqps", "amqp/ssl"},
                {"management", "http"},
                {"prometheus", "http/prometheus"},
                {"mqtts", "mqtt/ssl"},
                {"stomps", "stomp/ssl"},
                {"web-amqp", "http/web-amqp"},
                {"web-mqtt", "http/web-mqtt"},
                {"web_mqtt", "http/web-mqtt"},
                {"web-stomp", "http/web-stomp"},
                {"web_stomp", "http/web-stomp"}};
  if (call.node.serves("amqp10")) {
    for (const char* name : {"amqp10", "amqp1.0", "amqp1_0"}) aliases.emplace(name, "amqp");
  }
  std::set<std::string> protocols;
  for (const BrokerContext::Port& port : call.node.ports()) protocols.insert(port.protocol);
  for (const std::string& wanted : split_words(call["protocols"], ",")) {
    if (protocols.contains(value_or(aliases, wanted, wanted))) continue;
    return health_response("No active listener", [&](JsonWriter& out) {
      out.field("missing", wanted)
          .field("protocols", std::vector(protocols.begin(), protocols.end()));
    });
  }
  return health_response(nullptr,
                         [&](JsonWriter& out) { out.field("protocol", call["protocols"]); });
}

HttpResponse check_certificates(Call& call) {
  const std::map<std::string, std::int64_t> days{
      {"days", 1}, {"weeks", 7}, {"months", 30}, {"years", 365}};
  const auto count = whole_number<std::uint16_t>(call["count"]);
  if (!count || !days.contains(call["unit"]))
    throw std::invalid_argument("expected a number, and days, weeks, months or years");
  const std::int64_t then =
      call.node.clock().wall_ms() / 1000 + *count * days.at(call["unit"]) * 86400;
  auto ending = call.node.certificates.get()->expiries;
  std::erase_if(ending, [then](const auto& entry) { return entry.second.at_s > then; });
  if (ending.empty()) return health_response(nullptr);
  return health_response("Certificates expiring", [&](JsonWriter& out) {
    out.objects("expired", ending, [&](const auto& it) {
      out.field("node", call.node.name)
          .field("certfile", it.first)
          .field("expires_at", it.second.at_s);
      out.field("subject", it.second.subject);
    });
  });
}

HttpResponse check_connection_limit(Call& call) {
  if (auto failure = find_stall(call)) return std::move(*failure);
  const std::uint32_t most = call.node.settings.get()->limits.connection_max;
  std::size_t open = 0;
  call_on(call.node.loops.control(),
          [&open](Loop& loop) { open = loop.part<Control>().connections.client_count(); });
  return most != 0 && open >= most ? health_response("The connection limit is reached")
                                   : health_response(nullptr);
}

HttpResponse check_queue_balance(Call& call) {
  using Found = std::vector<Imbalance>;
  Found all;
  for (std::uint16_t i = 0; i < call.node.loops.count(); ++i) {
    const auto some =
        await_reply<Found>(call.node.loops.at(i), [](Loop& home, const Reply<Found>& reply) {
          check_balance(home, [&home, reply](Found found) { reply(home, std::move(found)); });
        });
    all.insert(all.end(), some.begin(), some.end());
  }
  if (all.empty()) return health_response(nullptr);
  return health_response(all.front().text().c_str(), [&](JsonWriter& out) {
    out.objects("queues", all, [&](const Imbalance& it) {
      out.field("vhost", it.vhost)
          .field("name", it.queue)
          .field("problem", it.problem)
          .field("corrupt", it.is_corruption);
    });
  });
}

HttpResponse run_health_test(config::HealthTest test, Call& call) {
  using enum config::HealthTest;
  switch (test) {
    case kAlarms:
    case kLocalAlarms:
      return check_alarms(call, /*only_local=*/test == kLocalAlarms);
    case kBalance:
      return check_queue_balance(call);
    case kCertificates:
      return check_certificates(call);
    case kConnectionLimit:
      return check_connection_limit(call);
    case kMembership:
      return check_membership(call);
    case kPort:
      return check_port(call);
    case kProtocol:
      return check_protocols(call);
    case kQuorum:
      return check_quorum(call);
    case kNoMirrors:
    case kProgress:
      break;
  }
  return check_loops(call);
}

}  // namespace

Endpoints health_endpoints() {
  Endpoints all;
  for (const config::HealthCheck& check : config::kHealthChecks) {
    Role role = check.needs_login ? Role::kManagement : Role::kAnyone;
    if (check.test == config::HealthTest::kBalance) role = Role::kAdministrator;
    all.push_back({"GET", check.route, role, std::bind_front(run_health_test, check.test)});
  }
  return all;
}

}  // namespace leveret::server
