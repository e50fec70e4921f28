#pragma once

#include <functional>
#include <string_view>

#include "server/tools/ctl/command_table.h"

// What the handlers of several sections share. A `path` is a pattern for Invocation::fill().

namespace leveret::ctl {

inline constexpr CommandOption kYesOption{"yes", "", "Do not ask for confirmation.", 'y'};

// Writes the fields of a request's JSON body.
using BodyWriter = std::function<void(JsonWriter&)>;
void put_json(const Invocation& call, std::string_view path, const BodyWriter& write);
JsonFields post_json(const Invocation& call, std::string_view path, const BodyWriter& write);

// Prints the result of a check. `text` is a pattern for Invocation::fill().
void report_success(const Invocation& call, std::string_view text);

// The listeners of the node on this host. They are the leader's with --url, and for a follower that
// reports none for clients. A follower reports a change after about a second.
Rows own_listeners(const Invocation& call);

// Throws Failure if the broker was stopped with stop_app, or is a node that cannot serve.
void require_serving(const Invocation& call);
// Invocation::poll_until() with a progress line.
void wait_with_progress(const Invocation& call, const std::string& activity,
                        const std::function<bool()>& condition);

// `missing` is the exit code if the object does not exist.
CommandHandler delete_handler(const char* path, int missing = EX_UNAVAILABLE);
// Sets a runtime parameter to the JSON in the last argument.
CommandHandler parameter_handler(const char* path, const char* example);
// Prints a table with fixed columns.
CommandHandler list_handler(const char* path, const char* columns);
// Prints a table with the columns that the arguments choose from the command's row. If the path
// ends in "columns=", only their fields are requested, which keeps a long list within the API's
// limit.
CommandHandler column_list_handler(const char* path);

}  // namespace leveret::ctl
