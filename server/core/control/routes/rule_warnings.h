#pragma once

#include <string_view>
#include <vector>

#include "exchange/binding.h"
#include "queue/message/message.h"

namespace leveret::server {

// Logs the probable mistakes in the rule of a binding, each with its correction. Does nothing if
// one of the `replaced` bindings had the same text, as it has when
// a subscription is renewed. Any thread.
void log_rule_warnings(std::string_view vhost, const exchange::ExchangeSpec& source,
                       const exchange::Binding& binding,
                       const std::vector<exchange::Binding>& replaced = {});

struct Control;
struct Vhost;

// Warns if a new binding now exists both with and without a rule. For the control loop.
void log_bypassed_rule(const Vhost& vhost, const exchange::ExchangeSpec& source,
                       const exchange::Binding& binding);

// Logs why the rules of an exchange have left this message out, if that looks like a mistake. Each
// piece of advice is logged once. For the control loop.
void log_rule_advice(Control& control, const std::string& vhost_name, const std::string& source,
                     const queue::Message& sample);

}  // namespace leveret::server
