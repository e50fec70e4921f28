#include "server/ha/network/tunnel.h"

#include "queue/store/records/record.h"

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

void append_frame_start(std::string_view head, std::size_t tail_bytes, Buffer& to) {
  queue::store::put_u32(to.prepare(4), static_cast<std::uint32_t>(head.size() + tail_bytes));
  to.commit(4);
  to.append(head);
}

void append_framed(std::string_view message, Buffer& to, std::string_view tail) {
  append_frame_start(message, tail.size(), to);
  if (!tail.empty()) to.append(tail);
}

}  // namespace leveret::server
