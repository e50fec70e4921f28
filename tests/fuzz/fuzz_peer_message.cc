#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/base/assert.h"
#include "server/ha/cluster/hard_state.h"
#include "server/ha/cluster/messages.h"
#include "server/ha/network/tunnel.h"
#include "server/ha/replication/checkpoint_file.h"
#include "server/ha/replication/messages.h"
#include "server/ha/replication/operation.h"

namespace fuzz_peer_message {

namespace {

using namespace leveret::replication;

template <typename Message>
void check_as(std::string_view fields) {
  const auto message = decode<Message>(static_cast<char>(Message::kKind) + std::string(fields));
  if (!message) return;
  const std::string again = encode(*message);
  // A message of an earlier release gains the fields that were added since.
  LEVERET_ASSERT(again.size() <= fields.size() + encode(Message()).size() &&
                 encode(decode<Message>(again).value()) == again);
}

template <typename... Messages>
void check_as_each(std::string_view fields) {
  (check_as<Messages>(fields), ...);
}

}  // namespace

// The input as all that another node may send or a replica stores: what is understood is written
// back as the same, and no operation names a file outside of the directory.
extern "C" int leveret_fuzz_peer_message(const std::uint8_t* data, std::size_t size) {
  namespace cluster = leveret::cluster;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  check_as_each<ListRequest, Listing, BlockRequest, Block, Pull, Pulled, Hello, StoredCheckpoint,
                cluster::StatusHeartbeat, cluster::RaftMessage, cluster::Members,
                cluster::HardState, cluster::AddressProbe, leveret::server::TunnelRequest>(input);
  if (const auto manifest = Manifest::parse(input)) {
    LEVERET_ASSERT(Manifest::parse(manifest->bytes()).value().bytes() == manifest->bytes());
    for (const std::string& name : manifest->names()) LEVERET_ASSERT(name.find('/') == name.npos);
  }
  if (const auto value = unseal(input)) LEVERET_ASSERT(input.starts_with(seal(*value)));
  for (const Operation& operation : parse_batch(input).value_or(std::vector<Operation>()))
    LEVERET_ASSERT(operation.name.find('/') == input.npos);
  return 0;
}

}  // namespace fuzz_peer_message
