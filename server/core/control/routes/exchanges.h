#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/core/control/control.h"

namespace leveret::server {

void declare_exchange(Control& control, const ExchangeDeclaration& wanted,
                      const Reply<ErrorResult>& reply);
void delete_exchange(Control& control, const std::string& vhost_name, const std::string& name,
                     bool if_unused, const Reply<ErrorResult>& reply);

// Steps of other operations.

// REQUIRES: the exchange is new, and its arguments are valid.
void put_exchange(Control& control, Vhost& vhost, const ExchangeDeclaration& wanted,
                  exchange::ExchangeType type, const std::optional<std::string>& alternate);
// REQUIRES: the exchange exists, and the arguments are valid and change only what a policy can set.
void replace_exchange_arguments(Control& control, Vhost& vhost, const std::string& name,
                                const std::string& arguments);
// Applies the policies of now. True: the exchange's spec has changed.
bool bring_into_force(Control& control, const Vhost& vhost, ExchangeRecord* exchange);

// Exchanges and bindings that went together.
struct Removal {
  std::vector<ExchangeRecord> exchanges;
  std::vector<exchange::Binding> bindings;
};
// The following add to *removal what goes. These bindings are gone:
void note_lost(Control& control, const Vhost& vhost, const std::vector<exchange::Binding>& lost,
               Removal* removal);
// An exchange with its bindings. REQUIRES: it exists.
void take_exchange(Control& control, Vhost& vhost, const std::string& name, Removal* removal);
// Exchanges that lost a binding of *removal as source and are auto-delete without any left go,
// and so on.
void take_unbound(Control& control, Vhost& vhost, Removal* removal);
// Brings back what can be brought back.
void restore(Control& control, Vhost& vhost, const Removal& removal);

}  // namespace leveret::server
