#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/amqp10/sections.h"
#include "protocol/amqp10/stored_form.h"
#include "protocol/properties.h"

namespace leveret::protocol::amqp10 {

// Converts published AMQP 1.0 messages to their stored form. It reuses its buffers, so keep one
// object for each thread.
class IncomingMessage {
 public:
  // *out is valid until the next call, and as long as the bytes of `sections`.
  // `frame_max` is that of AMQP 0-9-1. If the properties would exceed it, they omit the largest
  // application properties, which the trailer still has. If that is not enough, they remain too
  // large, and the caller must refuse the message.
  [[nodiscard]] MessageError convert(const Sections& sections, std::uint32_t frame_max,
                                     StoredForm* out);
  // convert() does this too. It ends the life of the last result.
  void release_large_buffers();

 private:
  void store_body(const Sections& sections, Trailer* trailer, StoredForm* out);
  BasicProperties project_properties(const Sections& sections);
  // Returns false, with an incomplete table, as soon as the table exceeds `table_bytes_max`.
  bool project_headers(const Sections& sections, std::size_t value_bytes_max,
                       std::size_t table_bytes_max);

  FieldTableBuilder headers_;
  std::vector<std::string_view>
      names_;  // of headers that take precedence over application properties
  std::string message_id_;
  std::string correlation_id_;
  std::string reply_to_;
  std::string expiration_;
  std::string properties_;
  std::string joined_body_;
  std::string data_starts_;
  std::string trailer_;
};

}  // namespace leveret::protocol::amqp10
