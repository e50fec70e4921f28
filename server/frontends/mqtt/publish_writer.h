#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "protocol/mqtt/packets.h"
#include "server/frontends/mqtt/delivery.h"

namespace leveret::server::mqtt {

// Writes the PUBLISH packets of one connection, and keeps the topic aliases that it has given out.
// The first topics get them.
class PublishWriter {
 public:
  // False: the packet exceeds the client's Maximum Packet Size, and nothing was written.
  bool write(MqttConnection& connection, const Delivery& delivery);
  // Whether write() would succeed.
  bool fits(MqttConnection& connection, const Delivery& delivery);

 private:
  std::map<std::string, std::uint16_t, std::less<>> aliases_;
};

}  // namespace leveret::server::mqtt
