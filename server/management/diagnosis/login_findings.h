#pragma once

#include <vector>

#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/broker_context.h"

namespace leveret::server {

// Certificates, revocation lists and the LDAP directory. Any thread.
void add_login_findings(std::vector<Finding>& all, const BrokerContext& node);

}  // namespace leveret::server
