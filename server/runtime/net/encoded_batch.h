#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/runtime/net/transport.h"

namespace leveret::server {

// Follows a batch of output that a transport has encoded, for Transport::sent_ahead(). A peer can
// decode only complete units, such as TLS records or WebSocket messages.
class EncodedBatch {
 public:
  // A unit ends at this size of the encoded output, and behind so many bytes of the batch.
  void add_unit(std::size_t encoded_end, std::size_t plain_end) {
    if (units_.empty()) sent_ = 0;
    units_.push_back(
        {static_cast<std::uint32_t>(encoded_end), static_cast<std::uint32_t>(plain_end)});
  }
  // Writes the encoded output. With kMore, the batch is over.
  Transport::Result write(Transport& transport, OutputQueue& encoded) {
    constexpr std::size_t kUnitsKept = 16;
    const std::size_t size_before = encoded.size();
    const Transport::Result result = transport.write(encoded);
    sent_ += size_before - encoded.size();
    if (result.status != Transport::Status::kMore) return result;
    units_.clear();
    if (units_.capacity() > kUnitsKept) units_.shrink_to_fit();
    return result;
  }
  // The bytes of the batch in the units that have passed through that transport.
  std::size_t sent_through(const Transport& transport) const {
    const std::size_t sent = sent_ + transport.sent_ahead();
    std::size_t plain = 0;
    for (const Unit& unit : units_) {
      if (unit.encoded_end <= sent) plain = unit.plain_end;
    }
    return plain;
  }

 private:
  struct Unit {
    std::uint32_t encoded_end;
    std::uint32_t plain_end;
  };

  std::vector<Unit> units_;
  std::size_t sent_ = 0;  // encoded bytes
};

}  // namespace leveret::server
