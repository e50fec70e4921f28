#pragma once

#include <map>
#include <string>
#include <string_view>

#include "server/tools/ctl/rabbitmqadmin/options.h"

// The API requests of both syntaxes of rabbitmqadmin. All functions throw Failure.

namespace leveret::ctl {

// The arguments of a command, by their names in the API.
using AdminArguments = std::map<std::string, std::string>;

// Replaces each segment ":name" of the pattern with that argument, which must not be empty.
std::string admin_path(std::string_view pattern, AdminArguments named);
// The JSON body with all arguments.
std::string admin_body(AdminArguments named);
// Returns the body of the response. With `may_be_missing`, it returns empty text for 404.
std::string admin_request(const AdminOptions& options, const char* method, const std::string& path,
                          const std::string& body = "", bool may_be_missing = false);

}  // namespace leveret::ctl
