#include "server/runtime/http/gzip.h"

#include <string>
#include <zlib.h>

#include "protocol/base/words.h"

namespace leveret::server {

void compress_for(const HttpRequest& request, HttpResponse& response) {
  constexpr int kLevel = 3, kWithGzipFrame = 16, kMemoryLevel = 8;
  std::string& body = response.body;
  if (body.size() < 512 || !std::in_range<uInt>(body.size()) ||
      !has_word(split_words(request.header("accept-encoding"), ", "), "gzip"))
    return;
  std::string packed(body.size(), '\0');
  z_stream stream{};
  if (deflateInit2(&stream, kLevel, Z_DEFLATED, MAX_WBITS + kWithGzipFrame, kMemoryLevel,
                   Z_DEFAULT_STRATEGY) != Z_OK)
    return;
  stream.next_in = reinterpret_cast<Bytef*>(body.data());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_in = stream.avail_out = static_cast<uInt>(body.size());
  const bool fits = deflate(&stream, Z_FINISH) == Z_STREAM_END;
  deflateEnd(&stream);
  if (!fits) return;
  body = packed.substr(0, stream.total_out);
  response.headers["content-encoding"] = "gzip";
}

}  // namespace leveret::server
