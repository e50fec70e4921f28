// Any valid address can be written in version 2, and keeps its exchange and key.
#include <cstdint>
#include <string_view>

#include "protocol/amqp10/address.h"
#include "protocol/base/assert.h"

namespace fuzz_amqp10_address {

using namespace leveret::protocol::amqp10;

extern "C" int leveret_fuzz_amqp10_address(const std::uint8_t* data, std::size_t size) {
  const auto address = parse_address({reinterpret_cast<const char*>(data), size});
  if (!address || address->kind == Address::Kind::kBySubject || address->exchange == "amq.default")
    return 0;
  const auto again = parse_address(exchange_address(address->exchange, address->key));
  LEVERET_ASSERT(again && again->exchange == address->exchange && again->key == address->key);
  return 0;
}

}  // namespace fuzz_amqp10_address
