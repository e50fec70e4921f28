#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "queue/paging/page.h"
#include "queue/store/records/message_record.h"
#include "queue/store/records/record.h"

namespace leveret::queue::store {

// The seqs of a page lie at most this far apart.
constexpr std::uint64_t kPageSeqsMax = 1 << 20;

// What a saved state says of one queue. Times of pages are wall clock milliseconds here.
struct QueueState {
  StoreId queue = 0;
  std::uint64_t last_seq = 0;
  std::uint64_t delivered_up_to = 0;  // as in DeliveryMark
  std::vector<Page> pages;            // stored ones, `alive` being what outlives a restart
};

// Appends to the payload of a kQueueState record; it may hold many queues.
// Returns the format version that it has used. That exceeds `format_limit` only for shared images.
std::uint32_t append_queue_state(const QueueState& state, std::string* payload,
                                 std::uint32_t format_limit = kFirstFormat);
// False: not such a payload.
bool parse_queue_states(std::string_view payload, std::vector<QueueState>* states);

// States of many small queues share a record of about this size.
inline constexpr std::size_t kStateBytes = 64 * 1024;

}  // namespace leveret::queue::store
