#include "server/ha/network/tunnel.h"

#include "queue/store/record.h"

namespace leveret::server {

void append_framed(std::string_view message, Buffer& to) {
  queue::store::put_u32(to.prepare(4 + message.size()), static_cast<std::uint32_t>(message.size()));
  to.commit(4);
  to.append(message);
}

}  // namespace leveret::server
