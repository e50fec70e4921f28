#pragma once

#include <string>

#include "server/management/api/endpoints.h"

namespace leveret::server {

// Returns the OpenAPI 3.1 document of these endpoints as JSON. The endpoints supply the paths,
// methods and required tags, and the embedded files of openapi/ supply the rest. An endpoint that
// the files do not describe is listed without a summary. Any thread may call it. Throws
// std::runtime_error if a file is not valid YAML.
std::string openapi_document(const Endpoints& endpoints);

}  // namespace leveret::server
