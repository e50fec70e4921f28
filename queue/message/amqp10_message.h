#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/amqp10/stored_form.h"
#include "queue/message/message.h"

namespace leveret::queue {

inline protocol::amqp10::StoredForm stored_form_of(const Message& message) {
  return {message.properties(), message.body(), message.trailer()};
}

// A copy of a message of any protocol, with a consumer's annotations added or replaced.
// `annotations` is an encoded and validated AMQP 1.0 map. Only keys that begin with "x-" count, and
// not those that would add routes or that the broker keeps itself, such as x-cc and x-opt-deaths.
// They also become headers. Their exact types need a trailer, which a message of another protocol
// gets only with `may_add_trailer`; see Store::allow_trailers().
// Returns null if the headers or the annotations would exceed `frame_max`, which is that of 0-9-1.
MessageRef with_annotations(const Message& message, std::string_view annotations,
                            std::uint32_t frame_max, bool may_add_trailer);

}  // namespace leveret::queue
