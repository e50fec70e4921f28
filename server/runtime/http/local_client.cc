#include "server/runtime/http/local_client.h"

#include <string>

#include "protocol/base/words.h"

namespace leveret::server {
namespace {

bool url_names_this_host(const std::string& url, const Peer& peer) {
  const std::string host = parse_url(url).value_or(Url()).host;
  return host == "localhost" || host.ends_with(".localhost") || host == peer.own_host ||
         host == "127.0.0.1" || host == "::1";
}

}  // namespace

bool is_relayed_from_elsewhere(const HttpRequest& request) {
  for (const char* name : {"x-forwarded-for", "x-real-ip"}) {
    for (const std::string& address : split_words(request.header(name), ", ")) {
      if (!address.starts_with("127.") && !address.starts_with("::ffff:127.") && address != "::1")
        return true;
    }
  }
  return request.headers.contains("forwarded");
}

bool is_browser_with_foreign_host(const HttpRequest& request, const Peer& peer) {
  if (!request.headers.contains("origin") && !request.header("user-agent").starts_with("Mozilla/"))
    return false;
  return !url_names_this_host("http://" + request.header("host"), peer);
}

bool is_from_foreign_page(const HttpRequest& request, const Peer& peer) {
  return request.headers.contains("origin") && !url_names_this_host(request.header("origin"), peer);
}

}  // namespace leveret::server
