// Whatever x-received-from and x-bound-from hold, a link passes on valid tables.
#include <cstddef>
#include <cstdint>
#include <string>

#include "protocol/base/assert.h"
#include "protocol/properties.h"
#include "server/links/federation/bound_from.h"
#include "server/links/federation/received_from.h"

namespace fuzz_federation_hops {

extern "C" int leveret_fuzz_federation_hops(const std::uint8_t* data, std::size_t size) {
  using namespace leveret;
  const std::string table(reinterpret_cast<const char*>(data), size);
  if (protocol::validate_table(table) != protocol::TableError::kNone) return 0;
  const server::BindingHop hop{"down", "/", "x A", "up", "/", 3};
  for (const auto& [key, arguments] : hop.propagate({server::LinkBinding("k", table)}))
    LEVERET_ASSERT(protocol::validate_table(arguments) == protocol::TableError::kNone);

  protocol::BasicProperties properties;
  properties.headers = protocol::FieldTable(table);
  server::ShovelMessage message{"x", "k", protocol::encode_properties(properties), ""};
  server::QueueHop{"u", "q"}.record(message, false);
  server::ExchangeHop(Url(), "up", "x", {3, "down", "/"}, false).record(message, false);
  LEVERET_ASSERT(protocol::parse_properties(message.properties, &properties) ==
                 protocol::WireError::kNone);
  return 0;
}

}  // namespace fuzz_federation_hops
