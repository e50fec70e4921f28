#include "server/management/prometheus/findings.h"

#include <array>
#include <map>
#include <string>

#include "server/frontends/mqtt/sessions/names.h"
#include "server/management/diagnosis/attention.h"

namespace leveret::server {

void write_finding_metrics(Exposition& out, const Management& management) {
  std::map<std::array<std::string, 3>, double> counts;
  const auto count = [&counts](const Finding& it) {
    // A device that is offline is no reason for an alert.
    const bool is_session = it.kind == "queue" && mqtt::client_of_session(it.name);
    ++counts[{std::string(it.trouble), name_of(it.severity),
              std::string(is_session ? "mqtt_session" : it.kind)}];
  };
  const auto all = [](const std::string&) { return true; };
  const Suspects suspects = find_suspects(management.node, management.history, 0, all, count);
  for (const Finding& it : all_findings(management.node, suspects, management.history,
                                        management.shovels, management.federation, Viewer()))
    count(it);
  out.begin("leveret_findings", "Findings that need attention");
  for (const auto& [key, number] : counts)
    out.sample(Exposition::labels({{"code", key[0]}, {"severity", key[1]}, {"kind", key[2]}}),
               number);
}

}  // namespace leveret::server
