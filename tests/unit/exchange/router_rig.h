#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "exchange/route_builder.h"
#include "exchange/router.h"

namespace leveret::exchange {

// An x-router "r" with the queues "0" to "9".
struct RouterRig {
  explicit RouterRig(config::Conflict conflict = config::Conflict::kAll) {
    spec.router.conflict = conflict;
    routes.put_exchange(spec);
    for (std::uint32_t i = 0; i < 10; ++i) routes.put_queue(std::to_string(i), {i, 1, 0});
  }

  static Binding binding(int queue, const std::string& rule, int priority = 0) {
    return {.source = "r",
            .destination = std::to_string(queue),
            .arguments = protocol::FieldTableBuilder()
                             .int32("x-priority", priority)
                             .string("x-rule", rule)
                             .take()};
  }

  // The names of the queues that get the message, in order.
  std::string route(std::string_view headers, std::string_view body,
                    const RouteSnapshotRef& snapshot = nullptr) {
    std::vector<QueueId> queues;
    router.route(snapshot ? *snapshot : *routes.snapshot(),
                 {.exchange = "r", .headers = protocol::FieldTable(headers), .body = body},
                 &queues);
    std::string names;
    for (const QueueId& id : queues) names += std::to_string(id.index);
    std::sort(names.begin(), names.end());
    return names;
  }

  ExchangeSpec spec{.name = "r", .type = ExchangeType::kRouter};
  RouteBuilder routes;
  Router router{1};
};

}  // namespace leveret::exchange
