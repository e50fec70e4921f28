#pragma once

#include <cstdint>
#include <string_view>

// What systemd wants to hear of a service of Type=notify. Without systemd nothing happens.

namespace leveret::server {

// `state`: "READY=1", for example. Never blocks.
void notify_systemd(std::string_view state);

// How often "WATCHDOG=1" is due; 0: nobody watches.
std::int64_t watchdog_interval_ms();

}  // namespace leveret::server
