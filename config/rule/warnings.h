#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace leveret::config::rule {

// Finds what is valid in a rule but probably not what its author meant: a name with hyphens that
// lacks double quotes, text in double quotes, and a useless constant. Each warning is one line with
// the correction, such as `x-tenant is read as a subtraction; write "x-tenant" ...`. Returns at
// most five warnings, and none for a rule that does not parse. Any thread.
std::vector<std::string> warnings(std::string_view rule);

}  // namespace leveret::config::rule
