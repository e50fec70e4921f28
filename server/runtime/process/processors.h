#pragma once

namespace leveret::server {

// How many processors this process can keep busy, at least one: those that it may run on, and no
// more than the quota of its cgroups, rounded up.
unsigned available_processors();

}  // namespace leveret::server
