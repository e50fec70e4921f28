#pragma once

#include <cstddef>
#include <string>

#include "queue/message/message.h"

namespace leveret::server {

// Appends a reply as an element of a gather's answer: a JSON object with `properties`, and with
// `body` or `body_base64`. Returns false and leaves *out as it was if its size would exceed
// `size_max` bytes. A body that is too large is not copied.
bool append_reply_json(const queue::Message& reply, std::size_t size_max, std::string* out);

}  // namespace leveret::server
