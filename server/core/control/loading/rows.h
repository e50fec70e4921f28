#pragma once

#include <string>

#include "server/core/control/vhost.h"

// What a vhost holds, as rows of the metadata database.
namespace leveret::server {

// Whether the database has a row for it.
bool is_stored(const ExchangeRecord& exchange);
bool is_stored(const Vhost& vhost, const exchange::Binding& binding);
// Whether the binding is stored although an end is not durable; see non_durable.h.
bool has_non_durable_row(const Vhost& vhost, const exchange::Binding& binding);

// The change that writes its row; config::removal() makes the opposite of it.
config::Change put_change(const Vhost& vhost, const ExchangeRecord& exchange);
config::Change put_change(const Vhost& vhost, const std::string& name, const QueueRecord& queue);
config::Change put_change(const Vhost& vhost, const exchange::Binding& binding);

config::ExchangeDefinition to_definition(const Vhost& vhost, const ExchangeRecord& exchange);
config::QueueDefinition to_definition(const Vhost& vhost, const std::string& name,
                                      const QueueRecord& queue);
exchange::Binding to_binding(const config::BindingDefinition& definition);

}  // namespace leveret::server
