#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/management/api/call.h"

// Messages in JSON.

namespace leveret::server {

// As "encoding" and "truncate" of a request ask.
class PayloadFormat {
 public:
  explicit PayloadFormat(const JsonFields& request);
  // "properties", "payload", "payload_encoding" and "payload_bytes".
  void write(JsonWriter& out, std::string_view properties, std::string_view body) const;

 private:
  bool always_base64_;
  std::uint64_t truncate_;
};

// Of "payload" and "payload_encoding".
std::string read_payload(const JsonFields& json);
// Of "properties", with "headers" in them or beside them; encoded.
std::string read_properties(const JsonFields& json);

// Throws 503 while publishers are blocked.
void require_no_alarm(Node& node);

}  // namespace leveret::server
