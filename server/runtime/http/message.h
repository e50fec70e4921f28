#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/base/url.h"
#include "server/runtime/net/peer.h"

namespace leveret::server {

struct HttpMessage {
  // Names in lower case. Values of a name that came twice are joined by commas.
  std::map<std::string, std::string, std::less<>> headers;
  std::string body;

  // Empty: it is not there.
  std::string header(std::string_view name) const {
    const auto at = headers.find(name);
    return at == headers.end() ? "" : at->second;
  }
};

struct HttpRequest : HttpMessage {
  std::string method = "GET";
  std::string target;  // as it is sent
  // The server fills these in.
  std::vector<std::string> path;  // decoded; a slash at the end adds nothing
  Query query;
  Peer peer;
  // Set when nobody waits for the answer any more. Null: the request did not come from a socket.
  std::shared_ptr<std::atomic<bool>> abandoned;

  // Long work asks this from time to time, and stops. Any thread.
  bool is_abandoned() const { return abandoned != nullptr && *abandoned; }
};

struct HttpResponse : HttpMessage {
  explicit HttpResponse(int code = 204, std::string content = "",
                        const char* type = "application/json")
      : status(code) {
    if (!content.empty()) headers["content-type"] = type;
    body = std::move(content);
  }

  int status;
  std::int64_t delay_ms = 0;  // the server holds it back so long
};

}  // namespace leveret::server
