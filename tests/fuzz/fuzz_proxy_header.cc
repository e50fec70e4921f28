#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/base/assert.h"
#include "server/runtime/net/proxy_header.h"

namespace fuzz_proxy_header {

// A whole header needs exactly the bytes that it claims.
extern "C" int leveret_fuzz_proxy_header(const std::uint8_t* data, std::size_t size) {
  using namespace leveret;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  using Status = server::ProxyHeader::Status;
  const server::ProxyHeader header = server::parse_proxy_header(input);
  LEVERET_ASSERT(header.status != Status::kIncomplete || size < server::ProxyHeader::kBytesMax);
  if (header.status != Status::kComplete) return 0;
  LEVERET_ASSERT(header.bytes <= size);
  LEVERET_ASSERT(server::parse_proxy_header(input.substr(0, header.bytes)).bytes == header.bytes);
  LEVERET_ASSERT(server::parse_proxy_header(input.substr(0, header.bytes - 1)).status ==
                 Status::kIncomplete);
  return 0;
}

}  // namespace fuzz_proxy_header
