#pragma once

#include <cstdint>
#include <vector>

#include "config/metadata/metadata_encode.h"

// A cluster stores non-durable exchanges and queues, and the bindings that have such an end. An
// earlier release would take them for durable if they were in the usual tables. So each row is
// wrapped in a parameter row, which earlier releases ignore.
namespace leveret::config {

struct NonDurableRows {
  template <typename Item>
  struct Object {
    Item stored;  // its definition has `durable` false
    bool was_used = false;
  };

  std::vector<Object<Stored<ExchangeDefinition>>> exchanges;
  std::vector<Object<StoredQueue>> queues;
  std::vector<Stored<BindingDefinition>> bindings;
};

// `put` comes from put_exchange(), put_queue() or put_binding(). removal() works on the result.
// `was_used`: an auto-delete queue has had a consumer, or such an exchange a binding.
Change as_non_durable(const Change& put, bool was_used = false);

// Takes these rows out of the parameters. A row that cannot be decoded is skipped.
NonDurableRows take_non_durable_rows(StoredDefinitions* stored);

// The store id of the queue that this change writes, whether it is wrapped or not; 0: none.
std::int64_t store_id_in(const Change& put);

}  // namespace leveret::config
