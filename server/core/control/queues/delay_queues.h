#pragma once

#include <functional>
#include <string>

#include "server/core/control/control.h"

// The queues in which x-delayed-message exchanges keep messages until they are due. Each exchange
// has one; it comes and goes with the exchange, and is stored if that is. No route leads to it, no
// policy touches it, and nobody can consume from it or delete it.
namespace leveret::server {

// Makes the exchange's queue unless it is there.
QueueId put_delay_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange);
// At start. False: the stored queue is no delay queue.
bool load_delay_queue(Control& control, Vhost& vhost, const config::StoredQueue& stored);
// After all stored queues are loaded: makes those that an exchange still lacks.
void complete_delay_queues(Control& control);
// True: the queue of an earlier exchange of that name has not gone yet, and again() runs later.
bool waits_for_delay_queue(Control& control, Vhost& vhost, const std::string& exchange,
                           const std::function<void()>& again);
void drop_delay_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange);

}  // namespace leveret::server
