#include "server/management/ui/serve.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <string>

#include "config/access_settings.h"
#include "protocol/base/words.h"
#include "server/management/ui/files.h"
#include "server/runtime/http/gzip.h"

namespace leveret::server {
namespace {

// Providers that were set up for RabbitMQ send the browser there after a sign-on.
bool is_rabbitmq_callback(const std::vector<std::string>& path) {
  return fmt::format("/{}", fmt::join(path, "/")) == config::SignOnSettings::kRedirectPaths.back();
}

}  // namespace

bool is_ui_path(const std::vector<std::string>& path) {
  return is_rabbitmq_callback(path) ||
         find_ui_file(fmt::to_string(fmt::join(path, "/"))) != nullptr;
}

std::optional<HttpResponse> serve_ui_file(const HttpRequest& request) {
  if (request.method == "GET" && is_rabbitmq_callback(request.path)) {
    HttpResponse redirect(302);
    redirect.headers = {{"location", "../../?" + encode_query(request.query)},
                        {"cache-control", "no-store"}};
    return redirect;
  }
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
