#pragma once

#include <cstdint>
#include <optional>

#include "server/core/control/control.h"

namespace leveret::server {

// At start: reads what is stored about where things came from.
void load_origins(Control& control, const config::StoredDefinitions& stored);

// Quorum queues with a lower store id keep the strict requeue order that they were declared with.
// Empty: only earlier releases have used this data.
std::optional<std::uint64_t> first_queue_giving_way(const config::StoredDefinitions& stored);
// At start, before any queue is declared: stores that id if it is missing.
void note_first_queue_giving_way(Control& control, const config::StoredDefinitions& stored,
                                 const config::Settings& settings, std::uint64_t next_store_id);

// At start and on reload, before apply_configuration(): what is no longer in the file
// goes, and the log says so. Exchanges and queues stay, for they may
// hold messages, and so does what a client has made, too. Without a file, bindings stay as well.
void follow_file(Control& control, const config::Configuration& configuration);
// Stores the configuration for the next start, or the next leader.
void remember_configuration(Control& control, const config::Configuration& configuration);

// A stored flag of the data directory. Empty: it has never been stored.
std::optional<bool> stored_switch(const config::StoredDefinitions& stored, const char* name);
config::Change switch_noted(const char* name, bool value);

// A start must then store nothing that can wait for the next one.
bool is_data_disk_full(const config::Settings& settings);

}  // namespace leveret::server
