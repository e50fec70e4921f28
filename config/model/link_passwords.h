#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/field_table.h"

// The passwords in the URIs of shovels and upstreams: that of the login, and that of a TLS key.
// Each function looks at all texts in a table, and returns an encoded table.

namespace leveret::config {

inline constexpr std::string_view kMaskedPassword = "REDACTED";

std::string mask_passwords(protocol::FieldTable table);
bool has_masked_password(protocol::FieldTable table);
// Replaces each masked URI by the URI of `known` from which it was made. Returns nothing if there
// is none.
std::optional<std::string> restore_passwords(protocol::FieldTable table,
                                             protocol::FieldTable known);

}  // namespace leveret::config
