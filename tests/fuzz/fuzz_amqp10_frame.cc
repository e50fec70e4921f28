#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/amqp10/field_values.h"
#include "protocol/amqp10/frame.h"
#include "protocol/amqp10/performatives.h"
#include "protocol/base/assert.h"

namespace fuzz_amqp10_frame {

namespace {

using namespace leveret::protocol::amqp10;

Value read_valid(std::string_view bytes) {
  Value value;
  LEVERET_ASSERT(read_value(&bytes, &value) == DecodeError::kNone && bytes.empty());
  return value;
}

template <typename Composite>
std::string recode(const Value& value) {
  Composite composite;
  std::string bytes;
  Writer writer(bytes);
  if (decode(value, &composite)) encode(writer, composite);
  return bytes;
}

// What was decoded can be sent, and the peer can decode it.
template <typename Composite>
void check_composite(const Value& value) {
  const std::string bytes = recode<Composite>(value);
  LEVERET_ASSERT(bytes.empty() || !recode<Composite>(read_valid(bytes)).empty());
}

template <typename... Composites>
void check_composites(const Value& value) {
  (check_composite<Composites>(value), ...);
}

void check_conversion(const Value& value) {
  leveret::protocol::FieldTableBuilder table;
  add_field(table, "name", value);
  LEVERET_ASSERT(leveret::protocol::validate_table(table.bytes()) ==
                 leveret::protocol::TableError::kNone);
  std::string map;
  Writer writer(map);
  write_field_table(writer, leveret::protocol::FieldTable(table.bytes()));
  read_valid(map);
}

void check_values(std::string_view bytes) {
  for (Value value; read_value(&bytes, &value) == DecodeError::kNone;) {
    check_composites<Open, Begin, Attach, Flow, Transfer, Disposition, Detach, End, Close, Source,
                     Target, SaslMechanisms, SaslInit, SaslChallenge, SaslResponse, SaslOutcome>(
        value);
    check_conversion(value);
  }
  // Views stay within bytes that failed validation, too.
  recode<Attach>(Value::of(bytes));
  Value::of(bytes).plain().find("name");
}

}  // namespace

// The input is read as a sequence of frames, and as a sequence of values.
extern "C" int leveret_fuzz_amqp10_frame(const std::uint8_t* data, std::size_t size) {
  std::string_view input(reinterpret_cast<const char*>(data), size);
  check_values(input);
  for (Frame frame; parse_frame(input, 4096, &frame) == FrameStatus::kComplete;) {
    check_values(frame.body);
    input.remove_prefix(frame.size);
  }
  return 0;
}

}  // namespace fuzz_amqp10_frame
