#pragma once

#include <optional>

#include "server/management/prometheus/exposition.h"
#include "server/management/statistics/node_figures.h"
#include "server/runtime/http/message.h"

// The part of a scrape that needs no broker.

namespace leveret::server {

// Returns nothing if the path is not that of a view.
std::optional<Exposition::View> requested_view(const config::Settings& settings,
                                               const HttpRequest& request);

void write_identity_metrics(Exposition& out, const NodeFigures& node,
                            const config::Compatibility& compatibility);
// The resources and alarms of the process.
void write_node_metrics(Exposition& out, const NodeFigures& node);

}  // namespace leveret::server
