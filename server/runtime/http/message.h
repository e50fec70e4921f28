#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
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

  // Returns an empty text if the header is missing.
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
  // Set when the client no longer waits for the response. Null if the request did not come from a
  // socket.
  std::shared_ptr<std::atomic<bool>> abandoned;

  // A long task calls this regularly, and stops if it is true. Any thread.
  bool is_abandoned() const { return abandoned != nullptr && *abandoned; }
};

// The segments after `prefix`. Empty: the prefix is empty, or the path does not begin with it.
inline std::optional<std::vector<std::string>> path_after(const std::vector<std::string>& prefix,
                                                          const std::vector<std::string>& path) {
  const auto [unmatched, rest] =
      std::mismatch(prefix.begin(), prefix.end(), path.begin(), path.end());
  if (prefix.empty() || unmatched != prefix.end()) return std::nullopt;
  return std::vector<std::string>(rest, path.end());
}

struct HttpResponse : HttpMessage {
  explicit HttpResponse(int code = 204, std::string content = "",
                        const char* type = "application/json")
      : status(code) {
    if (!content.empty()) headers["content-type"] = type;
    body = std::move(content);
  }

  int status;
  std::int64_t delay_ms = 0;  // the server delays the response by this time
};

}  // namespace leveret::server
