#include "server/core/queues/publish/link_trailer.h"

#include "protocol/amqp10/sections.h"
#include "protocol/amqp10/stored_form.h"
#include "queue/message/message_editor.h"
#include "queue/message/message_headers.h"

namespace leveret::server {

void add_trailer_header(queue::MessageRef* message, std::uint32_t frame_max) {
  const std::string_view trailer = (*message)->trailer();
  if (trailer.empty() || trailer.size() > frame_max) return;
  queue::MessageEditor editor(**message);
  editor.replace_headers({protocol::kTrailerHeader}).string(protocol::kTrailerHeader, trailer);
  queue::MessageRef copy = editor.build({.trailer = ""});
  if (queue::header_fits(*copy, frame_max)) *message = std::move(copy);
}

void restore_trailer(queue::MessageRef* message, std::string_view trailer) {
  namespace wire = protocol::amqp10;
  const queue::Message& converted = **message;
  if (!wire::is_valid_trailer(trailer, converted.body())) return;
  queue::Changes changes{.verified_sender = converted.has_verified_sender(), .trailer = trailer};
  if (wire::Trailer::parse(trailer, converted.body_size()).value_or(wire::Trailer()).kind !=
          wire::TrailerKind::kAnnotationsOnly &&
      !has_property(converted, queue::Property::kPriority))
    changes.priority = wire::kDefaultPriority;
  *message = rebuilt(converted, changes);
}

}  // namespace leveret::server
