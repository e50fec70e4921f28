#include "queue/message/amqp10_message.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "protocol/amqp10/incoming_message.h"
#include "protocol/amqp10/outgoing_message.h"
#include "queue/message/message_headers.h"

namespace leveret::protocol::amqp10::amqp10_message_test {
namespace {

using queue::Message;
using queue::MessageRef;
using namespace std::string_literals;

// Null: the message is refused.
MessageRef stored(std::string_view bytes) {
  static IncomingMessage incoming;
  Sections sections;
  StoredForm form;
  if (parse_sections(bytes, &sections) || incoming.convert(sections, kFrameMaxDefault, &form))
    return nullptr;
  return Message::create({"x", "k", form.properties}, form.body, form.trailer);
}

std::string delivered(const Message& message) {
  static OutgoingMessage outgoing;
  const EncodedMessage encoded = outgoing.encode(queue::stored_form_of(message), {"x", "k"});
  return std::string(encoded.before).append(encoded.payload).append(encoded.after);
}

Sections sections_in(std::string_view bytes) {
  Sections sections;
  EXPECT_EQ(parse_sections(bytes, &sections), std::nullopt);
  return sections;
}

void write_random_value(Writer& writer) {
  const auto number = *rc::gen::arbitrary<std::int64_t>();
  const std::string text =
      *rc::gen::element(""s, "a"s, "\xff"s, "/queues/a%20b"s, "/queues/%"s, std::string(300, 'l'));
  switch (*rc::gen::resize(100, rc::gen::inRange(0, 9))) {
    case 0:
      writer.null();
      break;
    case 1:
      writer.uint64(static_cast<std::uint64_t>(number));
      break;
    case 2:
      writer.timestamp(number);
      break;
    case 3:
      writer.string(text);
      break;
    case 4:
      writer.symbol(text);
      break;
    case 5:
      writer.binary(text);
      break;
    case 6:
      writer.uuid("0123456789abcdef");
      break;
    case 7:
      writer.fixed(Code::kDecimal32, "1234");
      break;
    default:
      writer.symbols({text});
  }
}

std::string random_map(Descriptor section) {
  std::string bytes;
  Writer writer(bytes);
  const auto map = writer.described(section).begin_map();
  for (const std::string& key :
       {"a"s, "x-a"s, "x-b"s, "BCC"s, "x-death"s, "x-opt-deaths"s, "x-basic-type"s, "x-message-id"s,
        "timestamp_in_ms"s, "x-opt-rabbitmq-received-time"s, "x-" + std::string(300, 'k')}) {
    if (*rc::gen::arbitrary<bool>()) continue;
    write_random_value(section == Descriptor::kApplicationProperties ? writer.string(key)
                                                                     : writer.symbol(key));
  }
  writer.end(map);
  return bytes;
}

std::string random_bare_message() {
  std::string bytes;
  Writer writer(bytes);
  const auto fields = writer.begin_fields(Descriptor::kProperties);
  write_random_value(writer);
  writer.binary("user");
  for (int left = *rc::gen::inRange(0, 12); left > 0; --left) write_random_value(writer);
  writer.end(fields);
  if (*rc::gen::arbitrary<bool>()) bytes.clear();
  if (*rc::gen::arbitrary<bool>()) bytes += random_map(Descriptor::kApplicationProperties);
  const int data_sections = *rc::gen::element(0, 1, 3);
  if (data_sections == 0) write_random_value(writer.described("amqp:amqp-value:*"));
  for (int i = 0; i < data_sections; ++i)
    writer.described(Descriptor::kData).binary(*rc::gen::arbitrary<std::string>());
  return *rc::gen::arbitrary<bool>() ? bytes : bytes + random_map(Descriptor::kFooter);
}

RC_GTEST_PROP(Amqp10Message, KeepsItsBytesWhenItIsEditedAndRestored, ()) {
  const std::string annotations = random_map(Descriptor::kMessageAnnotations);
  const std::string bare = random_bare_message();
  const MessageRef first = stored(annotations + bare);
  RC_ASSERT(first != nullptr);
  queue::MessageEditor editor(*first);
  editor.replace_headers({}).int64("x-added", 7);
  const MessageRef edited = editor.build({.verified_sender = true});
  const std::string image = edited->image();
  RC_ASSERT(!Message::restore(image.substr(0, image.size() - 1), false, 0, -1));
  RC_ASSERT(!Message::restore(image.substr(0, edited->trailer_at()), false, 0, -1));
  const MessageRef restored = Message::restore(image, false, 0, -1);
  RC_ASSERT(restored->has_verified_sender());
  RC_ASSERT(!first->has_verified_sender());

  const std::string bytes = delivered(*restored);
  const Value arrived = sections_in(bytes).annotations;
  const Entries sent = Value::of(annotations).inner().entries();
  RC_ASSERT(bytes.ends_with(std::string(arrived.encoded()) + bare));
  RC_ASSERT(arrived.entries().bytes().starts_with(sent.bytes()));
  RC_ASSERT(arrived.entries().size() == sent.size() + 3);
  RC_ASSERT(arrived.get("x-added").integer().value_or(0) == 7);
}

RC_GTEST_PROP(Amqp10Message, TakesAConsumersAnnotationsWithTheirTypes, (bool is_converted)) {
  const std::string bare = random_bare_message();
  MessageRef message = stored(random_map(Descriptor::kMessageAnnotations) + bare);
  if (is_converted) message = queue::rebuilt(*message, {.trailer = ""});
  const std::string section = random_map(Descriptor::kMessageAnnotations);
  const Value added = Value::of(section).inner();
  RC_ASSERT(
      with_annotations(*message, added.encoded(), kFrameMaxDefault, false)->trailer().empty() ==
      is_converted);

  const std::string bytes =
      delivered(*with_annotations(*message, added.encoded(), kFrameMaxDefault, true));
  const Value arrived = sections_in(bytes).annotations;
  RC_ASSERT((is_converted || bytes.ends_with(bare)));
  for (const char* key : {"x-a", "x-b"}) {
    if (added.find(key)) RC_ASSERT(arrived.get(key).encoded() == added.get(key).encoded());
  }
  std::set<std::string_view> keys;
  for (const Entry& entry : arrived.entries()) RC_ASSERT(keys.insert(entry.key.payload()).second);
}

TEST(Amqp10Message, IsRefusedIfItsSectionsAreInvalid) {
  const std::string data = "\0Su\xa0\0"s;
  const std::string properties = "\0SsE"s;
  std::string many;
  for (std::uint32_t i = 0; i < kBodySectionsMax; ++i) many += data;
  EXPECT_NE(stored(many), nullptr);
  EXPECT_NE(stored(data + properties), nullptr);
  const std::vector<std::string> invalid = {"",
                                            properties,
                                            many + data,
                                            data + "@",
                                            data + "\0Sy@"s,
                                            data + "\0Sw@"s,
                                            "\0Sw@\0Sw@"s,
                                            data + properties + data,
                                            properties + properties + data,
                                            "\0Su\xa1\0"s,
                                            "\0Su\xa0\1"s,
                                            "\0StE"s + data,
                                            "\0Sp\xc0\5\2@\x60\1\0"s + data,
                                            "\0Ss\xc0\5\2@\xa1\1u"s + data};
  for (std::size_t i = 0; i < invalid.size(); ++i) EXPECT_EQ(stored(invalid[i]), nullptr) << i;
}

TEST(Amqp10Message, StoresALargeBodyOnce) {
  const std::string body(std::size_t{3} << 20, 'b');
  for (const Descriptor kind : {Descriptor::kData, Descriptor::kAmqpValue}) {
    std::string bytes;
    Writer(bytes).described(kind).binary(body);
    const MessageRef message = queue::rebuilt(*stored(bytes), {});
    EXPECT_LT(message->image().size(), body.size() + 100);
    EXPECT_TRUE(unwrapped_body(message->properties(), message->body()) == body);
    EXPECT_TRUE(delivered(*message).ends_with(bytes));
  }
}

TEST(Amqp10Message, GetsNoRoutesAndNoUnlimitedGrowthFromAConsumer) {
  const auto annotated = [](std::string_view key, std::size_t size) {
    std::string bytes;
    Writer writer(bytes);
    const auto map = writer.begin_map();
    writer.symbol(key).symbols({std::string(size, 'q')}).end(map);
    return with_annotations(*stored("\0Sw@"s), bytes, kFrameMin, true);
  };
  for (const char* key :
       {"CC", "x-cc", "x-opt-deaths", "x-death", "x-routing-slip", "x-leveret-retry-at"})
    EXPECT_TRUE(headers_of(*annotated(key, 1)).empty()) << key;
  EXPECT_FALSE(headers_of(*annotated("x-opt-note", 1)).empty());
  EXPECT_EQ(annotated("x-opt-note", kFrameMin), nullptr);
}

}  // namespace
}  // namespace leveret::protocol::amqp10::amqp10_message_test
