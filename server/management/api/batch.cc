#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <stdexcept>
#include <string>

#include "protocol/base/words.h"
#include "server/management/api/endpoints.h"
#include "server/runtime/http/gzip.h"

// GET /api/several runs several GET requests at once, so that the management UI refreshes with one
// request. The query NAME=PATH&... returns {NAME: {status, body}, ...}.

namespace leveret::server {
namespace {

HttpResponse answer_part(Call& call, const std::string& target, std::size_t bytes_max) {
  const auto [path, query] = split_at(target, '?');
  HttpRequest request;
  request.peer = call.request.peer;
  request.abandoned = call.request.abandoned;
  request.query = parse_query(query).value_or(Query());
  request.path = {"api"};
  for (const std::string& part : split_words(path, "/"))
    request.path.push_back(percent_decode(part).value_or(part));
  const auto matches = find_endpoints(request.path);
  if (!matches.contains("GET") || request.path == call.request.path)
    return error_response(ApiError::not_found());
  Call inner(call.management, request, call.user);
  inner.started_at = call.started_at;
  inner.list_max = bytes_max;
  return run_endpoint(inner, matches.at("GET"));
}

HttpResponse get_batch(Call& call) {
  if (call.request.query.size() > 10)
    throw std::invalid_argument("/api/several takes at most 10 paths");
  const std::size_t most = std::min<std::size_t>(call.list_max / 2, 16U << 20);
  HttpResponse response = call.object([&](JsonWriter& out) {
    for (const auto& [name, target] : call.request.query) {
      call.check_time();
      if (out.size() > most) {
        throw std::invalid_argument(
            fmt::format("the answers are larger than {} MiB; ask for each by itself", most >> 20));
      }
      // Each part is copied into the response, so it may take only half of the size limit of a
      // list.
      const HttpResponse part = answer_part(call, target, call.list_max / 2);
      out.object(name, [&] {
        out.field("status", part.status).field("body", JsonWriter::Raw{part.body});
      });
    }
  });
  compress_for(call.request, response);
  return response;
}

}  // namespace

Endpoints batch_endpoints() {
  return {{"GET", "several", Role::kManagement, get_batch}};
}

}  // namespace leveret::server
