#include "queue/message/amqp10_message.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>

#include "protocol/amqp10/header_mapping.h"
#include "queue/message/message_editor.h"
#include "queue/message/message_headers.h"

namespace leveret::queue {
namespace {

using AnnotationsByKey = std::map<std::string_view, protocol::amqp10::Value>;

// A consumer needs no write permission, so it must not choose routes or rewrite the broker's
// records.
bool consumer_may_annotate(std::string_view key) {
  constexpr auto kReservedPrefixes = std::to_array<std::string_view>(
      {"x-leveret-", "x-mqtt-", "x-routing-slip", "x-discard-", "x-first-death-", "x-last-death-",
       "x-deduplication-", "x-original-", "x-gather"});
  return !key.empty() && protocol::amqp10::header_of_annotation(key) == key && key != "x-delay" &&
         key != "x-received-from" &&
         std::ranges::none_of(kReservedPrefixes,
                              [key](std::string_view prefix) { return key.starts_with(prefix); });
}

std::string merged_annotations(std::string_view stored, const AnnotationsByKey& added) {
  std::string merged;
  protocol::amqp10::Writer writer(merged);
  const auto map = writer.begin_map();
  for (const auto& [key, value] : protocol::amqp10::Value::of(stored).entries()) {
    if (!added.contains(key.text().value_or(""))) writer.value(key).value(value);
  }
  for (const auto& [key, value] : added) writer.symbol(key).value(value);
  writer.end(map);
  return merged;
}

}  // namespace

MessageRef with_annotations(const Message& message, std::string_view annotations,
                            std::uint32_t frame_max, bool may_add_trailer) {
  using protocol::amqp10::Trailer;
  AnnotationsByKey added;
  for (const auto& [key, value] : protocol::amqp10::Value::of(annotations).entries()) {
    const std::string_view name = key.text().value_or("");
    if (consumer_may_annotate(name)) added[name] = value;
  }
  if (added.empty()) return rebuilt(message, {});

  MessageEditor editor(message);
  protocol::FieldTableBuilder headers;
  headers.copy_unless(editor.header_table(),
                      [&added](std::string_view name) { return added.contains(name); });
  for (const auto& [name, value] : added)
    protocol::amqp10::add_annotation_header(headers, name, value);
  editor.headers = protocol::FieldTable(headers.bytes());

  std::string encoded;
  if (may_add_trailer || !message.trailer().empty()) {
    Trailer trailer = Trailer::parse(message.trailer(), message.body_size()).value_or(Trailer());
    const std::string merged = merged_annotations(trailer.annotations, added);
    if (merged.size() > frame_max) return nullptr;
    trailer.annotations = merged;
    trailer.encode(&encoded);
  }
  const MessageRef copy = editor.build({.trailer = encoded});
  return header_fits(*copy, frame_max) ? copy : nullptr;
}

}  // namespace leveret::queue
