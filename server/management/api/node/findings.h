#pragma once

#include "server/management/api/call.h"
#include "server/management/diagnosis/finding.h"

namespace leveret::server {

// Writes the fields of a finding. It leaves out the routing keys and clients that the user may not
// see. REQUIRES: the user may see the finding's object.
void write_finding(JsonWriter& out, Call& call, const Finding& finding);
// Writes "discarded" with the reasons that have occurred, or nothing if none has.
void write_discarded(JsonWriter& out, const DiscardCounts& counts);
// Writes "findings" and "unroutable_keys". REQUIRES: the user may see the exchange.
void write_exchange_findings(JsonWriter& out, Call& call, const ListedExchange& exchange);

}  // namespace leveret::server
