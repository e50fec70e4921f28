#include "server/ha/network/tunnel.h"

#include "queue/store/record.h"

namespace leveret::server {

TunnelService::TunnelService(Service service) : number_(static_cast<std::uint16_t>(service)) {
  if (service > Service::kLocal) number_ |= 0x100;
}

std::optional<Service> TunnelService::known() const {
  const auto service = static_cast<Service>(number_ & 0xFF);
  if (service > Service::kWebStomp || TunnelService(service).number_ != number_)
    return std::nullopt;
  return service;
}

void append_framed(std::string_view message, Buffer& to, std::string_view tail) {
  const std::size_t size = message.size() + tail.size();
  queue::store::put_u32(to.prepare(4 + size), static_cast<std::uint32_t>(size));
  to.commit(4);
  to.append(message);
  if (!tail.empty()) to.append(tail);
}

}  // namespace leveret::server
