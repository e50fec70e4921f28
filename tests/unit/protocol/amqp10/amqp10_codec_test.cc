#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <sstream>
#include <string>
#include <string_view>

#include "protocol/amqp10/field_values.h"
#include "protocol/amqp10/frame.h"
#include "protocol/amqp10/performatives.h"
#include "tests/unit/protocol/random_table.h"

namespace leveret::protocol::amqp10::amqp10_codec_test {
namespace {

std::string hex(const std::string& text) {
  std::istringstream in(text);
  std::string bytes;
  for (unsigned byte = 0; in >> std::hex >> byte;) bytes += static_cast<char>(byte);
  return bytes;
}

std::string written(const auto& write) {
  std::string out;
  Writer writer(out);
  write(writer);
  return out;
}

DecodeError validate(std::string_view bytes) {
  Value value;
  const DecodeError error = read_value(&bytes, &value);
  EXPECT_TRUE(error != DecodeError::kNone || bytes.empty());
  return error;
}

template <typename Composite>
std::string_view bad_field_of(const std::string& text) {
  const std::string bytes = hex(text);
  EXPECT_EQ(validate(bytes), DecodeError::kNone) << text;
  Composite composite;
  std::string_view bad_field;
  return decode(Value::of(bytes), &composite, &bad_field) ? "" : bad_field;
}

// A value in a form that does not depend on its encoding.
std::string content_of(const Value& value) {
  std::string text(name_of(value.type()));
  if (value.is_described())
    return text + content_of(value.descriptor_value()) + content_of(value.inner());
  if (value.integer()) return text + std::to_string(*value.integer());
  if (value.boolean()) return text + std::to_string(*value.boolean());
  if (value.type() < Type::kList) return text.append(value.payload());
  for (const Value& item : value.items()) text += content_of(item);
  for (const Entry& entry : value.entries())
    text += content_of(entry.key) + content_of(entry.value);
  return text + ";";
}

int below(int limit) {
  return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange(0, limit));
}

Type random_type(bool may_be_described) {
  constexpr Type kTypes[] = {Type::kNull,     Type::kBoolean, Type::kUint,  Type::kUlong,
                             Type::kInt,      Type::kLong,    Type::kShort, Type::kUuid,
                             Type::kString,   Type::kList,    Type::kMap,   Type::kArray,
                             Type::kDescribed};
  return kTypes[below(static_cast<int>(std::size(kTypes)) - !may_be_described)];
}

// Returns what content_of() must say about the value.
std::string write_random(Writer& writer, Type type, int depth) {
  constexpr int kNumbers[] = {0, 1, 127, 128, 129, 250, 252, 253, 255, 256};
  const int n = kNumbers[below(std::size(kNumbers))];
  std::string text(name_of(type));
  switch (type) {
    case Type::kNull:
      writer.null();
      return text;
    case Type::kBoolean:
      writer.boolean(n % 2);
      return text + std::to_string(n % 2);
    case Type::kUint:
      writer.uint32(n);
      return text + std::to_string(n);
    case Type::kUlong:
      writer.uint64(n);
      return text + std::to_string(n);
    case Type::kInt:
      writer.int32(-n);
      return text + std::to_string(-n);
    case Type::kLong:
      writer.int64(n);
      return text + std::to_string(n);
    case Type::kShort:
      writer.int16(static_cast<std::int16_t>(-n));
      return text + std::to_string(-n);
    case Type::kUuid:
      writer.uuid(std::string(16, 'u'));
      return text.append(16, 'u');
    case Type::kString:
      writer.string(std::string(n, 's'));
      return text.append(n, 's');
    case Type::kDescribed:
      return text + "symbold" +
             write_random(writer.described("d"), random_type(depth < 4), depth + 1);
    default:
      break;
  }
  const Type element_type = random_type(false);
  const auto compound = type == Type::kArray ? writer.begin_array(element_type)
                        : type == Type::kMap ? writer.begin_map()
                                             : writer.begin_list();
  const int count = depth >= 4 ? 0 : below(4) * (type == Type::kMap ? 2 : 1);
  for (int i = 0; i < count; ++i)
    text +=
        write_random(writer, type == Type::kArray ? element_type : random_type(true), depth + 1);
  writer.end(compound);
  return text + ";";
}

RC_GTEST_PROP(Amqp10Values, AreReadAsTheyWereWritten, ()) {
  for (const Type type : {Type::kList, Type::kMap, Type::kArray, Type::kArray}) {
    Buffer out;
    Writer writer(out);
    const std::string expected = write_random(writer, type, 0);
    RC_ASSERT(validate(out.view()) == DecodeError::kNone);
    const Value value = Value::of(out.view());
    RC_ASSERT(content_of(value) == expected);
    RC_ASSERT(validate(out.view().substr(0, out.size() - 1)) == DecodeError::kMalformed);
    for (const Value& item : value.items()) {
      const std::string copy = written([&](Writer& w) { w.value(item); });
      RC_ASSERT(content_of(Value::of(copy)) == content_of(item));
    }
    RC_ASSERT(validate_table(to_field_table(value)) == TableError::kNone);
  }
}

RC_GTEST_PROP(Amqp10Values, IntegersAreReadOnlyIfTheyFit, (std::int64_t number)) {
  const auto bits = static_cast<std::uint64_t>(number);
  const std::string as_long = written([&](Writer& w) { w.int64(number); });
  const std::string as_ulong = written([&](Writer& w) { w.uint64(bits); });
  RC_ASSERT(*Value::of(as_long).integer() == number);
  RC_ASSERT(*Value::of(as_ulong).unsigned_integer() == bits);
  RC_ASSERT(Value::of(as_long).unsigned_integer().has_value() == (number >= 0));
  RC_ASSERT(Value::of(as_ulong).integer().has_value() == (number >= 0));
}

TEST(Amqp10Values, AreWrittenInTheirSmallestEncodings) {
  EXPECT_EQ(written([](Writer& w) {
              w.uint32(0).uint32(255).uint32(256).uint64(0).int64(-128).int32(128);
            }),
            hex("43 52 ff 70 0 0 1 0 44 55 80 71 0 0 0 80"));
  EXPECT_EQ(written([](Writer& w) {
              w.end(w.begin_list()).symbols({"a", "b"}).symbols({});
            }),
            hex("45 e0 6 2 a3 1 61 1 62 e0 2 0 a3"));
  EXPECT_EQ(written([](Writer& w) {
              const auto list = w.begin_fields(Descriptor::kHeader);
              w.null().described(Descriptor::kData).null().null().value(Value()).end(list);
            }),
            hex("0 53 70 c0 6 2 40 0 53 75 40"));
}

TEST(Amqp10Values, MalformedEncodingsAreRefused) {
  for (const char* text :
       {"", "1", "57 0", "0", "0 53 1", "0 45 40", "a1 2 61", "b0 ff ff ff ff", "c0 0", "c0 1 1",
        "c0 2 0 40", "c0 2 2 40", "c0 2 1 50 1", "c1 2 1 40", "d0 0 0 0 5 ff ff ff ff 40", "e0 1 1",
        "e0 2 0 1", "e0 3 2 50 1", "e0 3 1 40 40"})
    EXPECT_EQ(validate(hex(text)), DecodeError::kMalformed) << text;
  EXPECT_EQ(validate(hex("e0 1 0")), DecodeError::kNone);
}

TEST(Amqp10Values, NestingIsLimited) {
  std::string lists = hex("40");
  std::string descriptors = lists;
  for (int depth = 1; depth <= kDepthMax + 1; ++depth) {
    lists = written([&](Writer& w) {
      const auto list = w.begin_list();
      w.raw(lists).end(list);
    });
    descriptors.insert(0, hex("0 44"));
    const auto expected = depth > kDepthMax ? DecodeError::kTooDeep : DecodeError::kNone;
    EXPECT_EQ(validate(lists), expected);
    EXPECT_EQ(validate(descriptors), expected);
  }
}

TEST(Amqp10Values, ZeroWidthElementsAreLimitedInSum) {
  EXPECT_EQ(validate(hex("f0 0 0 0 5 0 0 10 0 41")), DecodeError::kNone);
  EXPECT_EQ(validate(hex("f0 0 0 0 5 ff ff ff ff 45")), DecodeError::kTooManyElements);
  EXPECT_EQ(validate(hex("c0 f 2 f0 0 0 0 5 0 0 10 0 41 e0 2 1 40")),
            DecodeError::kTooManyElements);
}

TEST(Amqp10Values, MultipleFieldsHaveSeveralForms) {
  for (const char* text : {"a3 1 61", "e0 6 2 a3 1 62 1 61", "c0 4 1 a1 1 61"}) {
    EXPECT_TRUE(Value::of(hex(text)).contains("a")) << text;
    EXPECT_FALSE(Value::of(hex(text)).contains("c")) << text;
  }
  EXPECT_TRUE(Value().multiple().empty());
}

TEST(Amqp10Values, DescriptorsAreNumbersOrSymbols) {
  EXPECT_EQ(Value::of(hex("0 80 0 0 0 0 0 0 0 17 45")).descriptor(), Descriptor::kEnd);
  EXPECT_EQ(Value::of(hex("0 a3 d") + "amqp:end:list" + hex("45")).descriptor(), Descriptor::kEnd);
  EXPECT_EQ(Value::of(hex("0 a3 1 61 45")).descriptor(), Descriptor::kUnknown);
  EXPECT_EQ(Value::of(hex("e0 5 1 0 53 17 45")).items().next().descriptor(), Descriptor::kEnd);
}

TEST(Amqp10Frames, TheHeaderAloneRevealsErrors) {
  Frame frame;
  EXPECT_EQ(parse_frame(hex("0 0 2 1 2 0 0 0"), 512, &frame), FrameStatus::kTooLarge);
  EXPECT_EQ(parse_frame(hex("0 0 2 0 2 0 0 0"), 512, &frame), FrameStatus::kIncomplete);
  for (const char* text :
       {"0 0 0 7 2 0 0 0", "0 0 0 8 1 0 0 0", "0 0 0 9 3 0 0 0", "0 0 0 8 2 2 0 0"})
    EXPECT_EQ(parse_frame(hex(text), 512, &frame), FrameStatus::kMalformed) << text;
  const std::string extended = hex("0 0 0 d 3 0 1 2 0 0 0 0 61 62");
  ASSERT_EQ(parse_frame(extended, 512, &frame), FrameStatus::kComplete);
  EXPECT_EQ(frame.channel, 0x102);
  EXPECT_EQ(frame.body, "a");
}

TEST(Amqp10Frames, HaveTheLayoutOfTheSpecification) {
  Buffer out;
  write_frame(
      out, 3,
      Disposition{
          .role = Role::kReceiver, .settled = true, .state = {DeliveryState::Kind::kAccepted}});
  write_frame(out, 0, SaslOutcome{});
  EXPECT_EQ(out.view(), hex("0 0 0 16 2 0 0 3 0 53 15 c0 9 5 41 43 40 41 0 53 24 45 "
                            "0 0 0 10 2 1 0 0 0 53 44 c0 3 1 50 0"));
  out.clear();
  write_frame(out, 0, Transfer{UINT32_MAX, UINT32_MAX, "12345678", UINT32_MAX, true, true}, 100);
  EXPECT_EQ(out.size(), kTransferOverheadMax);
  EXPECT_EQ(load_u32(out.data()), kTransferOverheadMax + 100);
}

TEST(Amqp10Performatives, NestedCompositesSurviveEncoding) {
  const DeliveryState rejected{DeliveryState::Kind::kRejected, Error{condition::kNotFound, "why"}};
  const std::string bytes = written([&](Writer& w) {
    encode(w, Attach{.source = Source{.address = "",
                                      .expiry_policy = "LINK_DETACH",
                                      .default_outcome = rejected},
                     .coordinator = Coordinator{},
                     .initial_delivery_count = 0});
  });
  Attach attach;
  ASSERT_TRUE(decode(Value::of(bytes), &attach));
  EXPECT_EQ(attach.source->address, "");
  EXPECT_EQ(attach.source->expiry_policy, "LINK_DETACH");
  EXPECT_EQ(attach.source->default_outcome.error->description, "why");
  EXPECT_TRUE(attach.coordinator && !attach.target);
  EXPECT_EQ(attach.initial_delivery_count, 0U);
}

TEST(Amqp10Performatives, TheInvalidFieldIsNamed) {
  EXPECT_EQ(bad_field_of<Detach>("0 53 17 45"), "descriptor");
  EXPECT_EQ(bad_field_of<End>("0 53 17 40"), "list of fields");
  EXPECT_EQ(bad_field_of<Detach>("0 53 16 45"), "handle");
  EXPECT_EQ(bad_field_of<Detach>("0 53 16 c0 3 1 54 ff"), "handle");
  EXPECT_EQ(bad_field_of<Detach>("0 53 16 c0 a 1 80 0 0 0 1 0 0 0 0"), "handle");
  EXPECT_EQ(bad_field_of<Detach>("0 53 16 c0 3 2 43 43"), "closed");
  EXPECT_EQ(bad_field_of<Open>("0 53 10 c0 4 1 a1 1 ff"), "container-id");
  EXPECT_EQ(bad_field_of<Attach>("0 53 12 c0 7 4 a1 0 43 41 50 3"), "snd-settle-mode");
  EXPECT_EQ(bad_field_of<Disposition>("0 53 15 c0 9 5 41 43 40 41 0 53 10 45"), "state");
  // A signed handle, a boolean with a payload, and an additional field.
  EXPECT_EQ(bad_field_of<Detach>("0 53 16 c0 7 4 54 1 56 1 40 41"), "");
}

RC_GTEST_PROP(Amqp10FieldValues, ASecondConversionChangesNothing, ()) {
  const auto there_and_back = [](const std::string& table) {
    const std::string map = written([&](Writer& w) { write_field_table(w, FieldTable(table)); });
    RC_ASSERT(validate(map) == DecodeError::kNone);
    return to_field_table(Value::of(map));
  };
  const std::string once = there_and_back(*protocol::test::random_table());
  RC_ASSERT(validate_table(once) == TableError::kNone);
  RC_ASSERT(there_and_back(once) == once);
}

TEST(Amqp10FieldValues, TypesAreConvertedOrLeftOut) {
  const auto field = [](const std::string& bytes) -> std::string {
    FieldTableBuilder table;
    if (!add_field(table, "k", Value::of(bytes))) return "none";
    const FieldValue value = FieldTable(table.bytes()).get("k");
    return value.type + value.to_text();
  };
  EXPECT_EQ(field(hex("54 ff")), "I-1");
  EXPECT_EQ(field(hex("0 44 53 ff")), "l255");
  EXPECT_EQ(field(hex("80 80 0 0 0 0 0 0 0")), "S9223372036854775808");
  EXPECT_EQ(field(hex("83 0 0 0 0 0 0 7 cf")), "T1");
  EXPECT_EQ(field(hex("73 0 0 20 ac")), "S\u20ac");
  EXPECT_EQ(field(hex("98 0 1 2 3 4 5 6 7 8 9 a b c d e ff")),
            "Surn:uuid:00010203-0405-0607-0809-0a0b0c0d0eff");
  for (const char* text : {"83 80 0 0 0 0 0 0 0", "72 7f c0 0 0", "74 0 0 0 0", "73 0 0 d8 0"})
    EXPECT_EQ(field(hex(text)), "none") << text;
}

TEST(Amqp10FieldValues, ADeepTableBecomesAValidMap) {
  std::string table;
  for (int depth = 0; depth < 2 * kDepthMax; ++depth)
    table = FieldTableBuilder().table("t", table).take();
  EXPECT_EQ(validate(written([&](Writer& w) { write_field_table(w, FieldTable(table)); })),
            DecodeError::kNone);
}

}  // namespace
}  // namespace leveret::protocol::amqp10::amqp10_codec_test
