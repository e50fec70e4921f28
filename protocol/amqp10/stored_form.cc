#include "protocol/amqp10/stored_form.h"

#include <array>

#include "protocol/amqp10/sections.h"
#include "protocol/amqp10/value.h"
#include "protocol/amqp10/writer.h"
#include "protocol/big_endian.h"
#include "protocol/properties.h"

namespace leveret::protocol::amqp10 {
namespace {

constexpr std::array kTrailerParts = {&Trailer::annotations, &Trailer::properties_section,
                                      &Trailer::application_section, &Trailer::body_starts,
                                      &Trailer::footer};
// The kind, and the size of each part.
constexpr std::size_t kTrailerFixedBytes = 1 + 4 * kTrailerParts.size();
// The size of the content, and that of the bytes before it.
constexpr std::size_t kDataStartFixedBytes = 4 + 1;

bool data_starts_match(std::string_view starts, std::size_t body_size) {
  std::uint64_t total = 0;
  while (const auto start = DataStart::cut(&starts)) total += start->content_size;
  return starts.empty() && total == body_size;
}

}  // namespace

std::optional<Trailer> Trailer::parse(std::string_view bytes, std::size_t body_size) {
  if (bytes.size() < kTrailerFixedBytes) return std::nullopt;
  Trailer trailer{static_cast<TrailerKind>(bytes.front())};
  const char* size_at = &bytes[1];
  bytes.remove_prefix(kTrailerFixedBytes);
  for (const auto part : kTrailerParts) {
    const std::uint32_t size = load_u32(size_at);
    if (size > bytes.size()) return std::nullopt;
    trailer.*part = bytes.substr(0, size);
    bytes.remove_prefix(size);
    size_at += sizeof size;
  }
  if (!bytes.empty() || trailer.kind > TrailerKind::kJoinedData) return std::nullopt;
  if (trailer.kind == TrailerKind::kJoinedData &&
      !data_starts_match(trailer.body_starts, body_size))
    return std::nullopt;
  return trailer;
}

void Trailer::encode(std::string* out) const {
  std::array<char, kTrailerFixedBytes> fixed{static_cast<char>(kind)};
  char* at = &fixed[1];
  for (const auto part : kTrailerParts)
    at = store_u32(at, static_cast<std::uint32_t>((this->*part).size()));
  out->assign(fixed.data(), fixed.size());
  for (const auto part : kTrailerParts) out->append(this->*part);
}

std::optional<DataStart> DataStart::cut(std::string_view* rest) {
  if (rest->size() < kDataStartFixedBytes) return std::nullopt;
  const std::size_t size = static_cast<std::uint8_t>((*rest)[4]);
  if (rest->size() < kDataStartFixedBytes + size) return std::nullopt;
  const DataStart start{rest->substr(kDataStartFixedBytes, size), load_u32(&rest->front())};
  rest->remove_prefix(kDataStartFixedBytes + size);
  return start;
}

void DataStart::append_to(std::string* out) const {
  std::array<char, kDataStartFixedBytes> fixed{};
  *store_u32(fixed.data(), content_size) = static_cast<char>(bytes.size());
  out->append(fixed.data(), fixed.size()).append(bytes);
}

bool is_valid_trailer(std::string_view bytes, std::string_view body) {
  const std::optional<Trailer> trailer = Trailer::parse(bytes, body.size());
  if (!trailer) return false;
  std::string message;
  if (!trailer->annotations.empty())
    Writer(message).described(Descriptor::kMessageAnnotations).raw(trailer->annotations);
  message.append(trailer->properties_section).append(trailer->application_section);
  const std::size_t body_at = message.size();
  if (trailer->kind == TrailerKind::kPrefixedBody) {
    message.append(trailer->body_starts).append(body);
  } else if (trailer->kind == TrailerKind::kJoinedData) {
    std::string_view starts = trailer->body_starts;
    while (const auto start = DataStart::cut(&starts)) {
      message.append(start->bytes).append(body.substr(0, start->content_size));
      body.remove_prefix(start->content_size);
    }
  }
  message.append(trailer->footer);
  Sections sections;
  return !parse_sections(message, &sections) &&
         (trailer->annotations.empty() || sections.annotations.encoded() == trailer->annotations) &&
         sections.properties_section == trailer->properties_section &&
         sections.application_section == trailer->application_section &&
         sections.body.size() + sections.footer.size() == message.size() - body_at;
}

std::string_view unwrapped_body(std::string_view properties, std::string_view body) {
  // Few other bodies begin like a section, so their properties are rarely decoded.
  if (!body.starts_with('\0') || decode_properties(properties).type != kEncodedBodyType)
    return body;
  const Value section = Value::of(body);
  if (section.descriptor() != Descriptor::kAmqpValue) return body;
  const Value content = section.inner();
  return content.string().value_or(content.binary().value_or(body));
}

}  // namespace leveret::protocol::amqp10
