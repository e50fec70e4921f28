#pragma once

#include <string>

namespace leveret::server {

// A JSON Schema (draft 7) of the configuration file. The keys come from the loader's tables, and
// their descriptions from the embedded manual. It checks keys and forms, but no ranges or
// references.
std::string config_schema();

}  // namespace leveret::server
