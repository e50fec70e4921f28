#pragma once

#include <vector>

#include "server/links/federation/federation.h"
#include "server/management/prometheus/exposition.h"

namespace leveret::server {

void write_federation_metrics(Exposition& out, const std::vector<FederationLinkStatus>& links);

}  // namespace leveret::server
