#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "protocol/properties.h"
#include "protocol/stomp/destination.h"
#include "protocol/stomp/frame_parser.h"
#include "protocol/stomp/message_mapping.h"
#include "protocol/stomp/negotiation.h"

namespace leveret::protocol::stomp::stomp_test {
namespace {

using namespace std::string_literals;
using Status = FrameParser::Status;
using HeaderMap = std::map<std::string, std::string>;

rc::Gen<std::string> text_of(const std::string& letters) {
  return rc::gen::scale(0.2, rc::gen::container<std::string>(rc::gen::elementOf(letters)));
}

HeaderMap headers_of(const Frame& frame) {
  HeaderMap all;
  for (const Header& header : frame.headers) all.emplace(header.name, header.value);
  return all;
}

HeaderMap parse_headers(const std::string& bytes, Version version) {
  FrameParser parser;
  EXPECT_EQ(parser.parse(bytes, version, 1000).status, Status::kComplete) << bytes;
  return headers_of(parser.frame());
}

std::string error_of(const std::string& bytes, Version version = Version::k12,
                     std::size_t bytes_max = 1 << 20) {
  FrameParser parser;
  if (parser.parse(bytes, version, bytes_max).status != Status::kInvalid) return "none";
  return parser.error().message;
}

RC_GTEST_PROP(StompFrames, AreReadAsWrittenInAnyPieces, ()) {
  const Version version = *rc::gen::element(Version::k11, Version::k12);
  const int frames = *rc::gen::inRange(1, 4);
  std::vector<std::pair<HeaderMap, std::string>> sent;
  Buffer out;
  for (int i = 0; i < frames; ++i) {
    HeaderMap expected;
    FrameWriter writer(out, version, "SEND");
    for (int left = *rc::gen::inRange(0, 5); left > 0; --left) {
      const std::string name = *rc::gen::elementOf("ab"s) + *text_of(":\\\n\rc ");
      const std::string value = *text_of("a:\\\n\rcn ");
      writer.header(name, value);
      expected.emplace(name, value);
    }
    const std::string body = *text_of("a\0\n"s);
    if (body.find('\0') != body.npos || *rc::gen::arbitrary<bool>()) {
      writer.finish(body);
      expected["content-length"] = std::to_string(body.size());
    } else {
      out.append("\n" + body + '\0');
    }
    out.append(*text_of("\r\n\0"s));
    sent.emplace_back(expected, body);
  }

  std::vector<std::pair<HeaderMap, std::string>> read;
  FrameParser parser;
  std::string kept;
  const std::size_t step = *rc::gen::inRange<std::size_t>(1, 40);
  for (std::size_t at = 0; at < out.size(); at += step) {
    kept += out.view().substr(at, step);
    while (!(kept = std::string(skip_padding(kept))).empty()) {
      const auto result = parser.parse(kept, version, 1000);
      RC_ASSERT(result.status != Status::kInvalid);
      if (result.status == Status::kIncomplete) break;
      read.emplace_back(headers_of(parser.frame()), parser.frame().body);
      kept.erase(0, result.bytes);
    }
  }
  RC_ASSERT(read == sent);
}

TEST(StompFrames, HaveTheEscapesOfTheirVersion) {
  const std::string headers = "\nk:a\\cb:c\n\n\0"s;
  EXPECT_EQ(parse_headers("SEND" + headers, Version::k10).at("k"), "a\\cb:c");
  EXPECT_EQ(parse_headers("SEND" + headers, Version::k11).at("k"), "a:b:c");
  EXPECT_EQ(parse_headers("CONNECT" + headers, Version::k12).at("k"), "a\\cb:c");
  EXPECT_EQ(parse_headers("STOMP" + headers, Version::k10).at("k"), "a:b:c");
  EXPECT_EQ(parse_headers("SEND\nk:a\r\n\n\0"s, Version::k11).at("k"), "a\r");
  EXPECT_EQ(parse_headers("SEND\nk:a\r\n\n\0"s, Version::k12).at("k"), "a");
  EXPECT_EQ(parse_headers("SEND\r\nk: a \r\n\r\n\0"s, Version::k10).at("k"), " a ");
  EXPECT_EQ(parse_headers("SEND\nk:\\r\n\n\0"s, Version::k11).at("k"), "\r");

  Buffer out;
  FrameWriter(out, Version::k10, "MESSAGE").header("a:b", "c:\\\n\0"s).finish();
  EXPECT_EQ(out.view(), "MESSAGE\na\\cb:c:\\\\n\xEF\xBF\xBD\n\n\0\n"s);
}

TEST(StompFrames, AreRefusedIfMalformed) {
  EXPECT_EQ(error_of("GET / HTTP/1.1\r\n"), "Bad command");
  EXPECT_EQ(error_of("send\n"), "Bad command");
  EXPECT_EQ(error_of("SEND\ncontent-length:-1\n\n"), "Invalid header");
  for (const std::string& bytes :
       {"AMQP\0\0\x09\x01"s, "SEND\nk\n\n"s, "SEND\nk:\\t\n\n"s, "SEND\nk:\\\n\n"s,
        "SEND\nk:v\n\0"s, "SEND\ncontent-length:1\n\nab\0"s})
    EXPECT_EQ(error_of(bytes), "Invalid frame") << bytes;
}

TEST(StompFrames, AreRefusedAsSoonAsTheyPassALimit) {
  for (const std::string& bytes : {"SEND\n\nabc\0"s, "SEND\ncontent-length:3\n\nabc\0"s}) {
    EXPECT_EQ(error_of(bytes, Version::k12, bytes.size()), "none");
    EXPECT_EQ(error_of(bytes, Version::k12, bytes.size() - 1), "Frame too large");
  }
  EXPECT_EQ(error_of("SEND\ncontent-length:18446744073709551615\n\n"), "Frame too large");
  EXPECT_EQ(error_of("SEND\nk:" + std::string(kHeadBytesMax, 'v')), "Frame too large");
  std::string head = "SEND\n";
  for (std::size_t i = 0; i < kHeadersMax; ++i) head += "k:v\n";
  EXPECT_EQ(error_of(head + "\n"), "none");
  EXPECT_EQ(error_of(head + "k:v\n\n"), "Frame too large");
}

TEST(StompNegotiation, ChoosesTheHighestVersionAndRaisesShortHeartBeats) {
  Agreement agreed;
  EXPECT_FALSE(negotiate({}, &agreed));
  EXPECT_EQ(agreed.version, Version::k10);
  EXPECT_FALSE(negotiate({.headers = {{"accept-version", "1.1,1.0,2.0"}, {"heart-beat", "5,7000"}}},
                         &agreed));
  EXPECT_EQ(agreed.version, Version::k11);
  EXPECT_EQ(agreed.receive_interval_ms, 1000U);
  EXPECT_EQ(agreed.send_interval_ms, 7000U);
  EXPECT_TRUE(negotiate({.headers = {{"accept-version", "2.0"}}}, &agreed));
  EXPECT_TRUE(negotiate({.headers = {{"heart-beat", "1000"}}}, &agreed));
}

RC_GTEST_PROP(StompDestinations, LeadBackToTheExchangeAndKeyOfAMessage, ()) {
  const std::string exchange = *rc::gen::element<std::string>("", "amq.topic", "a/b", "%");
  const std::string key = *text_of("a./%2*");
  RC_PRE(!exchange.empty() || !key.empty());
  std::string text;
  format_destination(exchange, key, "amq.topic", &text);
  Destination read;
  RC_ASSERT(!read_destination({.headers = {{"destination", text}}}, "amq.topic", &read));
  RC_ASSERT(read.exchange == exchange);
  RC_ASSERT(read.key == key);
}

TEST(StompDestinations, AreRefusedIfInvalid) {
  Destination read;
  for (const std::string& text :
       {""s, "/queue/"s, "/queue/a\n"s, "/topic/a/b"s, "/exchange//k"s, "/exchange/x/a/b"s,
        "/temp-queue/a"s, "/topic/\xFF"s, "/topic/" + std::string(256, 'k')}) {
    const auto error = read_destination({.headers = {{"destination", text}}}, "amq.topic", &read);
    EXPECT_EQ(error.value_or(Error{}).message, "Invalid destination") << text;
  }
}

HeaderMap delivered_headers(const std::string& properties) {
  Buffer out;
  FrameWriter writer(out, Version::k12, "SEND");
  write_properties(decode_properties(properties), writer);
  writer.finish();
  return parse_headers(std::string(out.view()), Version::k12);
}

RC_GTEST_PROP(StompMessages, KeepTheHeadersOfTheirSender, ()) {
  HeaderMap sent;
  for (const char* name : {"content-type", "content-encoding", "correlation-id", "amqp-message-id",
                           "expiration", "type", "user-id", "app-id", "own", "x-own"}) {
    if (*rc::gen::arbitrary<bool>()) sent[name] = *text_of("a:\n\\1");
  }
  for (const char* name : {"priority", "timestamp"}) {
    if (*rc::gen::arbitrary<bool>()) sent[name] = std::to_string(*rc::gen::inRange(0, 256));
  }
  if (*rc::gen::arbitrary<bool>()) sent["persistent"] = "true";
  Frame frame{.headers = {{"destination", "q"}, {"transaction", "t"}, {"content-length", "0"}}};
  for (const auto& [name, value] : sent) frame.headers.push_back({name, value});
  std::string properties;
  RC_ASSERT(!encode_send_properties(frame, "", &properties));
  RC_ASSERT(delivered_headers(properties) == sent);
}

TEST(StompMessages, CannotSetTheHeadersOfTheBroker) {
  FieldTableBuilder table;
  for (const char* name : {"content-length", "subscription", "ack", "user-id", "type", ""})
    table.string(name, "9");
  table.int32("n", -7).boolean("b", true).table("t", "").nothing("v");
  BasicProperties properties;
  properties.headers = FieldTable(table.bytes());
  properties.type = "real";
  properties.reply_to = "amq.gen-1";
  const HeaderMap expected{
      {"type", "real"}, {"reply-to", "/reply-queue/amq.gen-1"}, {"n", "-7"}, {"b", "true"}};
  EXPECT_EQ(delivered_headers(encode_properties(properties)), expected);
}

}  // namespace
}  // namespace leveret::protocol::stomp::stomp_test
