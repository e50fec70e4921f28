#include "server/management/ui/serve.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <string>

#include "protocol/base/words.h"
#include "server/management/ui/files.h"
#include "server/runtime/http/gzip.h"

namespace leveret::server {

std::optional<HttpResponse> serve_ui_file(const HttpRequest& request) {
  const UiFile* file = find_ui_file(
      request.path.empty() ? "index.html" : fmt::to_string(fmt::join(request.path, "/")));
  if (file == nullptr || (request.method != "GET" && request.method != "HEAD")) return std::nullopt;
  const Query types{{"html", "text/html"},
                    {"js", "text/javascript"},
                    {"css", "text/css"},
                    {"json", "application/json"},
                    {"svg", "image/svg+xml"}};
  const std::string tag = fmt::format(R"(W/"{}")", file->version);
  HttpResponse response(request.header("if-none-match") == tag ? 304 : 200);
  response.headers = {{"etag", tag},
                      {"cache-control", "no-cache"},
                      {"vary", "accept-encoding"},
                      {"referrer-policy", "same-origin"},
                      {"content-security-policy",
                       "default-src 'self'; object-src 'none'; base-uri 'none'; form-action "
                       "'none'; frame-ancestors 'none'"}};
  if (response.status == 304) return response;
  response.headers["content-type"] =
      value_or(types, split_at(file->name, '.').second, "text/plain") + "; charset=utf-8";
  response.body = file->bytes;
  compress_for(request, response);
  return response;
}

}  // namespace leveret::server
