#pragma once

#include <functional>
#include <string>

#include "server/core/control/control.h"

namespace leveret::queue::store {
class Store;
}  // namespace leveret::queue::store

// Creates and deletes the key queues of deduplicating exchanges; see queues/publish/stored_keys.h.
// No route leads to a key queue, no policy applies to it, and no list shows it. Control loop only.
namespace leveret::server {

// Creates or deletes the key queue, as the argument or the policy of the exchange asks.
void review_key_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange);
// Deletes the key queue once the changes of this turn are stored.
void drop_key_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange);
// True: an earlier key queue for this name still exists. then() runs later, with an error if that
// queue could not be deleted.
bool waits_for_key_queue(Control& control, Vhost& vhost, const std::string& exchange,
                         const std::function<void(const ErrorResult&)>& then);

// At start, after the exchanges. False: the stored queue is no key queue.
bool load_key_queue(Control& control, Vhost& vhost, const config::StoredQueue& stored);
// At start, once policies are in force and before any loop runs. Fills the caches from the store.
void restore_key_queues(Control& control, queue::store::Store& store);

}  // namespace leveret::server
