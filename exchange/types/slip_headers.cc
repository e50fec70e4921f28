#include "exchange/types/slip_headers.h"

#include "config/model/refusals.h"
#include "protocol/limits.h"

namespace leveret::exchange {
namespace {

struct SlipEnds {
  std::optional<std::string_view> first;
  std::optional<std::string_view> last;
};

bool is_slip_key(const protocol::FieldValue& value) {
  return value.is_text() && value.payload.size() <= protocol::kShortStringMax;
}

// Returns nothing if the header is malformed.
std::optional<SlipEnds> ends_of_slip_header(protocol::FieldTable headers, std::string_view name) {
  SlipEnds ends;
  const protocol::FieldValue value = headers.get(name);
  if (value.is_void()) return ends;
  if (value.type != 'A') return std::nullopt;
  for (const protocol::FieldValue& step : protocol::FieldArray(value.payload)) {
    if (!is_slip_key(step)) return std::nullopt;
    if (!ends.first) ends.first = step.payload;
    ends.last = step.payload;
  }
  return ends;
}

bool is_destination_header(std::string_view name) {
  return name == kSlipDestinationHeader || name == kSlipDeadLetterKeyHeader;
}

}  // namespace

Slip read_slip(protocol::FieldTable headers) {
  const auto to_do = ends_of_slip_header(headers, kSlipHeader);
  const auto done = ends_of_slip_header(headers, kSlipDoneHeader);
  if (!to_do || !done) return {to_do ? kSlipDoneHeader : kSlipHeader, {}, {}};
  return {{}, to_do->first, done->last};
}

std::optional<protocol::AmqpError> check_slip(protocol::FieldTable headers) {
  const std::string_view name = read_slip(headers).malformed_header;
  if (name.empty()) return std::nullopt;
  return config::precondition_error("invalid header '" + std::string(name) +
                                    "': expected an array of strings of at most 255 bytes each");
}

std::string_view slip_destination(protocol::FieldTable headers, std::string_view routing_key) {
  const auto replacement = headers.find(kSlipDeadLetterKeyHeader);
  if (!replacement || replacement->payload != routing_key) return routing_key;
  const auto destination = headers.find(kSlipDestinationHeader);
  return destination && is_slip_key(*destination) ? destination->payload : routing_key;
}

std::string with_slip_destination(protocol::FieldTable headers, std::string_view old_key,
                                  std::string_view new_key) {
  protocol::FieldTableBuilder changed;
  changed.copy_unless(headers, is_destination_header);
  changed.string(kSlipDestinationHeader, slip_destination(headers, old_key));
  return changed.string(kSlipDeadLetterKeyHeader, new_key).take();
}

std::string change_slip(protocol::FieldTable headers, SlipChange change) {
  const bool advances =
      change == SlipChange::kAdvance || change == SlipChange::kAdvanceAndRestoreKey;
  protocol::FieldTableBuilder changed;
  for (const auto& [name, value] : headers) {
    if (restores_key(change) && is_destination_header(name)) continue;
    const bool is_replaced = advances && (name == kSlipHeader || name == kSlipDoneHeader);
    if (!is_replaced && name != kSlipRetryHeader) changed.value(name, value);
  }
  if (change == SlipChange::kMarkRetry) changed.boolean(kSlipRetryHeader, true);
  if (advances) {
    std::string_view rest = headers.find(kSlipHeader)->payload;
    protocol::FieldValue step;
    protocol::read_value(&rest, &step);
    std::string done(headers.get(kSlipDoneHeader).payload);
    protocol::append_array_value(done, step);
    changed.array(kSlipHeader, rest).array(kSlipDoneHeader, done);
  }
  return changed.take();
}

}  // namespace leveret::exchange
