#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/invocation.h"

// Error messages that name the object, and say what was probably meant.

namespace leveret::ctl {

// " Did you mean 'x'?" with the nearest of `known`, or empty text if none is near.
std::string did_you_mean(std::string_view name, const std::vector<std::string>& known);

// An object that an API path names.
struct ObjectReference {
  std::string kind;
  std::string name;
  std::string vhost;      // empty if the object belongs to no vhost
  std::string list_path;  // lists the objects of this kind
};
// `path` is percent-encoded, below /api, and has no query. A vhost comes before its objects.
std::vector<ObjectReference> objects_in_path(std::string_view path);

// Explains a 404 for `path`. It asks the broker which of the objects in the path is missing.
std::string explain_not_found(const Invocation& call, std::string_view path);

// "line 2, column 7", counted from 1 and in characters. `offset` is in bytes.
std::string describe_position(std::string_view text, std::size_t offset);

// Parses a JSON object from the user. A Failure names `source` and the position of the error, and
// shows `example` unless that is empty.
JsonFields parse_json_object(std::string_view text, std::string_view source,
                             std::string_view example = "");
// The same for any JSON value, which becomes the field "value" of the result.
JsonFields parse_json_value(std::string_view text, std::string_view source,
                            std::string_view example = "");

}  // namespace leveret::ctl
