#pragma once

#include <string>

#include "config/metadata/metadata_database.h"
#include "server/core/durability/running_store.h"

namespace leveret::server {

inline constexpr const char* kLostAndFoundVhost = "lost-and-found";

// Defines a queue or stream in the vhost `lost-and-found` for stored messages whose own definition
// is lost. The vhost is separate because nobody knows any more who may read these messages.
//
// Commits the new definitions, and adds them to `stored`. Throws config::DatabaseError.
// REQUIRES: the database has just been opened in `directory`, and no loop runs yet.
void adopt_lost_queues(const std::string& directory, RunningStore& store,
                       config::MetadataDatabase& database, config::StoredDefinitions* stored);

// Whether adopt_lost_queues() has defined the queue. Its messages must not expire.
bool is_lost_queue(const config::QueueDefinition& queue);

}  // namespace leveret::server
