#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "config/model/shovel_settings.h"
#include "protocol/field_table.h"

// The encoded properties of a shovel's messages. Malformed properties are left as they are, for the
// destination to judge.

namespace leveret::server {

inline bool changes_properties(const config::ShovelSettings& settings) {
  return settings.add_forward_headers || settings.add_timestamp_header ||
         !settings.publish_properties.empty();
}

// Whether the link sets a property that the trailer of an AMQP 1.0 message has, too.
bool sets_bare_properties(const config::ShovelSettings& settings);
// Returns nothing if there is no header with a trailer; see link_trailer.h.
std::optional<std::string> without_trailer(std::string_view encoded);

// The properties to publish. `stamp`: the entry for the header x-shovelled.
std::string forwarded_properties(const config::ShovelSettings& settings, std::string_view stamp,
                                 std::string_view encoded);

// Without the headers that change from one delivery of a message to the next.
std::string without_delivery_count(std::string_view encoded);

// A view into `encoded`.
std::optional<protocol::FieldValue> find_header(std::string_view encoded, std::string_view name);

}  // namespace leveret::server
