#pragma once

#include "server/tools/ctl/command_table.h"

namespace leveret::ctl {

// Its row among the commands for users.
Command explain_login_command();

}  // namespace leveret::ctl
