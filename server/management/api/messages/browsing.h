#pragma once

#include <initializer_list>
#include <string_view>

#include "queue/entry.h"
#include "server/core/control/listing.h"
#include "server/management/api/messages/messages.h"

// What the requests share that read messages without consuming them.

namespace leveret::server {

// Throws std::invalid_argument for an unknown key. A mistyped dry_run or filter must not be taken
// for a request to move everything.
void refuse_extra_keys(const JsonFields& json, std::initializer_list<std::string_view> known);

// Whether the user has the permissions to read the messages of this queue.
bool may_browse(Call& call, const ListedQueue& queue);

// Returns the queue in the request's path. Throws if it is missing or exclusive, or if the user may
// not read it.
QueueRows readable_queue(Call& call);

// Writes the fields of one message of `from`.
void write_browsed(JsonWriter& out, const Call& call, const ListedQueue& from,
                   const queue::Entry& entry, const PayloadFormat& format);

}  // namespace leveret::server
