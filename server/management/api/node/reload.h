#pragma once

#include <algorithm>
#include <vector>

#include "server/management/api/call.h"

namespace leveret::server {

// Answers POST /api/configuration/reload, also in a process without a broker. Blocks.
HttpResponse answer_reload(Reloads& reloads, const HttpRequest& request, bool is_local);
void write_reload_report(JsonWriter& out, const ReloadReport& report);

// Sentences about what the file says of this queue or exchange, and what is not in force.
std::vector<std::string> describe_holds(const BrokerContext& node, std::string_view kind,
                                        const std::string& vhost, const std::string& name);
// The same for a queue, with the earlier TTLs of its waiting messages.
std::vector<std::string> describe_holds(const BrokerContext& node, const QueueRow& queue);
// Writes "held", unless there is no sentence.
void write_holds(JsonWriter& out, const std::vector<std::string>& sentences);

// Writes "declared_in" if this list of the configuration file has the queue or exchange.
template <typename Definition>
void write_file_origin(JsonWriter& out, const Call& call,
                       std::vector<Definition> config::Definitions::*list,
                       const Definition& object) {
  const auto file = call.node.file_definitions.get();
  const auto is_same = [&](const Definition& it) {
    return it.name == object.name && it.vhost == object.vhost;
  };
  const char* section =
      std::is_same_v<Definition, config::QueueDefinition> ? "queues" : "exchanges";
  if (std::ranges::any_of((*file).*list, is_same))
    out.field("declared_in", call.node.file_declaring(section, object.vhost, object.name));
}

}  // namespace leveret::server
