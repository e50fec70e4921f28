#include "server/frontends/mqtt/sent_copies.h"

#include <utility>

namespace leveret::server::mqtt {

// This format is stored.
void SentCopies::add(const Copy& copy) {
  protocol::FieldTableBuilder fields;
  copy.position.write(fields, loop_);
  fields.int32("id", copy.packet_id)
      .int32("qos", copy.qos)
      .int64("expiration", copy.message->expiration_ms())
      .string("image", copy.message->image());
  remember(copy, ledger_.add_note(kNoteKind, fields.bytes()));
}

void SentCopies::restore(const Ledger::Note& note) {
  const protocol::FieldTable fields = note.fields();
  Copy copy{queue::Message::restore(fields.string_or("image"), /*persistent=*/true, /*priority=*/0,
                                    fields.integer_or("expiration", -1)),
            QueuePosition::read(fields, loop_),
            static_cast<std::uint16_t>(fields.integer_or("id", 0)),
            static_cast<std::uint8_t>(fields.integer_or("qos", 1))};
  if (!copy.message) return ledger_.remove(note.marker);
  // A power cut may have undone the removal of an earlier copy with this id.
  if (contains(copy.packet_id)) {
    remove(copy.packet_id);
    unsent_.remove_if([&copy](const Copy& one) { return one.packet_id == copy.packet_id; });
  }
  remember(copy, note.marker);
  unsent_.push_back(std::move(copy));
}

void SentCopies::remember(const Copy& copy, MessageSeq marker) {
  notes_[copy.packet_id] = {marker, copy.message->image_size()};
  bytes_ += copy.message->image_size();
}

void SentCopies::remove(std::uint16_t packet_id) {
  const auto stored = notes_.extract(packet_id);
  if (stored.empty()) return;
  bytes_ -= stored.mapped().bytes;
  ledger_.remove(stored.mapped().marker);
}

}  // namespace leveret::server::mqtt
