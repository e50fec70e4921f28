#pragma once

#include <string_view>

namespace leveret::server {

// Standard input, output and error that are closed become /dev/null, or the next files that are
// opened would take their places, and get what is meant for people.
void keep_standard_files();

// A line on standard error. It is given up after a second if nobody reads there.
void print_error(std::string_view text);

}  // namespace leveret::server
