#include "server/runtime/http/client.h"

#include <optional>
#include <utility>

#include "protocol/base/assert.h"
#include "protocol/base/base64.h"
#include "server/runtime/http/codec.h"

namespace leveret::server {

HttpResponse fetch(ClientStream& stream, HttpRequest request, std::uint64_t body_max) {
  using State = HttpReader<HttpResponse>::State;
  request.headers.emplace("host", "localhost");
  request.headers["connection"] = "close";
  write_head(request, stream.output());
  stream.output().append(request.body);
  std::optional<HttpReader<HttpResponse>> reader(std::in_place, body_max);
  for (const ClientStream::Deadline until = stream.deadline();;) {
    stream.receive(until);
    State state = reader->read(stream.input(), stream.ended());
    // Interim responses, such as 103 Early Hints, come before the final one (RFC 9110, 15.2).
    while (state == State::kComplete && reader->message().status / 100 == 1) {
      reader.emplace(body_max);
      state = reader->read(stream.input(), stream.ended());
    }
    if (state == State::kComplete) return std::move(reader->message());
    if (state == State::kMalformed)
      throw std::runtime_error("the answer is cut off, or is not HTTP");
    if (state > State::kMalformed) throw std::runtime_error("the answer is too large");
  }
}

HttpResponse fetch(const Url& url, const std::shared_ptr<const TlsContext>& tls,
                   WaitTimeout timeout, HttpRequest request, std::uint64_t body_max) {
  const bool secure = url.scheme == "https";
  LEVERET_ASSERT(tls || !secure);
  const std::uint16_t usual = secure ? 443 : 80;
  ClientStream stream(url.host, url.port == 0 ? usual : url.port, secure ? tls : nullptr, timeout);
  request.target.insert(0, url.path);
  if (request.target.empty()) request.target += '/';
  if (!url.query.empty()) request.target.append("?").append(encode_query(url.query));
  request.headers["host"] = url.authority();
  if (url.user)
    request.headers["authorization"] = "Basic " + encode_base64(*url.user + ":" + url.password);
  return fetch(stream, std::move(request), body_max);
}

}  // namespace leveret::server
