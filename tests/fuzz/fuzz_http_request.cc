#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/base/assert.h"
#include "server/runtime/http/codec.h"

namespace fuzz_http_request {

// A request keeps to the limit, and is the same however its bytes are cut up.
extern "C" int leveret_fuzz_http_request(const std::uint8_t* data, std::size_t size) {
  using namespace leveret;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  using Reader = server::HttpReader<server::HttpRequest>;
  constexpr std::size_t kBodyMax = 1000;
  const auto is_whole = [input](Reader& reader, std::size_t piece) {
    Buffer bytes;
    Reader::State state = Reader::State::kHead;
    for (std::size_t at = 0; at < input.size() && state < Reader::State::kComplete; at += piece) {
      bytes.append(input.substr(at, piece));
      state = reader.read(bytes);
    }
    LEVERET_ASSERT(reader.message().body.size() <= kBodyMax);
    return state == Reader::State::kComplete;
  };
  Reader at_once(kBodyMax), in_pieces(kBodyMax);
  const bool whole = is_whole(at_once, size);
  if (!is_whole(in_pieces, 1 + size % 7) || !whole) return 0;
  const server::HttpRequest &one = at_once.message(), &other = in_pieces.message();
  LEVERET_ASSERT(one.path == other.path && one.query == other.query && one.body == other.body);
  return 0;
}

}  // namespace fuzz_http_request
