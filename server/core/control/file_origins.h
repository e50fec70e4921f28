#pragma once

#include "server/core/control/control.h"

namespace leveret::server {

// At start: reads what is stored about where things came from.
void load_origins(Control& control, const config::StoredDefinitions& stored);

// At start and on reload, before apply_configuration(), if there is a configuration file: what came
// from it and is no longer in it goes, and the log says so. Exchanges and queues stay, for they may
// hold messages, and so does what a client has made, too.
void follow_file(Control& control, const config::Definitions& file);

}  // namespace leveret::server
