#include "server/runtime/http/codec.h"

#include <gtest/gtest.h>
#include <string>
#include <string_view>
#include <vector>

namespace leveret::server::codec_test {
namespace {

using RequestReader = HttpReader<HttpRequest>;
using RequestState = RequestReader::State;
using ResponseReader = HttpReader<HttpResponse>;

constexpr std::uint64_t kTestBodyMax = 16;

template <typename Reader>
typename Reader::State read_text(Reader& reader, std::string_view text, bool ended = false) {
  Buffer input;
  input.append(text);
  return reader.read(input, ended);
}

RequestState state_of_request(std::string_view text, bool ended = false) {
  RequestReader reader(kTestBodyMax);
  return read_text(reader, text, ended);
}

template <typename Message>
std::string head_text(const Message& message) {
  Buffer out;
  write_head(message, out);
  return std::string(out.view());
}

TEST(HttpCodec, DecodesTargetAndHeaders) {
  RequestReader reader(kTestBodyMax);
  ASSERT_EQ(read_text(reader,
                      "PUT /api/%2F//a+b/?x=1+2&y=%26 HTTP/1.1\r\nAccept: a\r\nACCEPT: b\r\n"
                      "Content-Length: 2\r\n\r\nhi"),
            RequestState::kComplete);
  const HttpRequest& request = reader.message();
  EXPECT_EQ(request.method, "PUT");
  EXPECT_EQ(request.path, (std::vector<std::string>{"api", "/", "", "a+b"}));
  EXPECT_EQ(request.query, (Query{{"x", "1 2"}, {"y", "&"}}));
  EXPECT_EQ(request.header("accept"), "a, b");
  EXPECT_EQ(request.body, "hi");
  EXPECT_EQ(reader.declared_length(), 2U);
}

TEST(HttpCodec, AnAbsoluteTargetReplacesTheHostHeader) {
  RequestReader reader(kTestBodyMax);
  ASSERT_EQ(read_text(reader, "GET HTTP://a:1?x=y HTTP/1.1\r\nHost: b\r\n\r\n"),
            RequestState::kComplete);
  EXPECT_EQ(reader.message().target, "/?x=y");
  EXPECT_EQ(reader.message().header("host"), "a:1");
}

TEST(HttpCodec, ReadsAChunkedBodyInPiecesOfAnySize) {
  for (const std::string trailer : {"", "Authorization: late\r\n"}) {
    const std::string text =
        "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2;x=y\r\nde\r\n0\r\n" +
        trailer + "\r\n";
    for (std::size_t piece = 1; piece <= text.size(); ++piece) {
      RequestReader reader(kTestBodyMax);
      Buffer input;
      RequestState state = RequestState::kHead;
      for (std::size_t at = 0; at < text.size(); at += piece) {
        ASSERT_TRUE(state == RequestState::kHead || state == RequestState::kBody) << piece;
        input.append(text.substr(at, piece));
        state = reader.read(input);
      }
      ASSERT_EQ(state, RequestState::kComplete) << piece;
      EXPECT_EQ(reader.message().body, "abcde");
      EXPECT_EQ(reader.message().header("authorization"), "");
    }
  }
}

TEST(HttpCodec, LeavesThePipelinedRequestInTheInput) {
  Buffer input;
  input.append("GET /a HTTP/1.1\r\n\r\n\r\nGET /b HTTP/1.1\r\nConnection: close\r\n\r\n");
  for (const std::string target : {"/a", "/b"}) {
    RequestReader reader(kTestBodyMax);
    ASSERT_EQ(reader.read(input), RequestState::kComplete);
    EXPECT_EQ(reader.message().target, target);
    EXPECT_EQ(reader.keeps_alive(), target == "/a");
  }
  EXPECT_TRUE(input.empty());
}

TEST(HttpCodec, RefusesMalformedRequests) {
  for (const char* text : {
           "GET a HTTP/1.1\r\n\r\n",
           "GET /%zz HTTP/1.1\r\n\r\n",
           "GET /?a=%2 HTTP/1.1\r\n\r\n",
           "GET / HTTP/1.1\r\nno colon\r\n\r\n",
           "POST / HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
           "POST / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
           "POST / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n",
           "POST / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
       }) {
    EXPECT_EQ(state_of_request(text), RequestState::kMalformed) << text;
  }
}

TEST(HttpCodec, AMessageThatEndsEarlyIsMalformed) {
  const char* half = "POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\na";
  EXPECT_EQ(state_of_request(half), RequestState::kBody);
  EXPECT_EQ(state_of_request(half, /*ended=*/true), RequestState::kMalformed);
  EXPECT_EQ(state_of_request("GET / HT"), RequestState::kHead);
  EXPECT_EQ(state_of_request("GET / HT", /*ended=*/true), RequestState::kMalformed);
  EXPECT_EQ(state_of_request("", /*ended=*/true), RequestState::kMalformed);
}

TEST(HttpCodec, LimitsTheBody) {
  const std::string post = "POST / HTTP/1.1\r\n";
  EXPECT_EQ(state_of_request(post + "Content-Length: 16\r\n\r\n"), RequestState::kBody);
  EXPECT_EQ(state_of_request(post + "Content-Length: 17\r\n\r\n"), RequestState::kBodyTooLarge);
  EXPECT_EQ(state_of_request(post + "Transfer-Encoding: chunked\r\n\r\n9\r\n123456789\r\n8\r\n"),
            RequestState::kBodyTooLarge);
}

TEST(HttpCodec, LimitsTheHead) {
  const std::string get = "GET / HTTP/1.1\r\n";
  std::string headers;
  for (int i = 0; i < 100; ++i) headers += "h" + std::to_string(i) + ": v\r\n";
  EXPECT_EQ(state_of_request(get + headers + "\r\n"), RequestState::kComplete);
  const std::string endless(kHttpHeadMax + 1, '1');
  const std::string too_large[] = {get + headers + "more: v\r\n\r\n", get + "h: " + endless,
                                   "GET /" + std::string(32 * 1024, 'a') + " HTTP/1.1\r\n\r\n",
                                   get + "Transfer-Encoding: chunked\r\n\r\n1;" + endless};
  for (const std::string& text : too_large) {
    EXPECT_EQ(state_of_request(text), RequestState::kHeadTooLarge) << text.substr(0, 50);
  }
}

TEST(HttpCodec, AResponseWithoutLengthEndsWithTheConnection) {
  ResponseReader reader(kTestBodyMax);
  ASSERT_EQ(read_text(reader, "HTTP/1.0 404 Not Found\r\n\r\nab"), ResponseReader::State::kBody);
  EXPECT_EQ(reader.declared_length(), std::nullopt);
  ASSERT_EQ(read_text(reader, "c", /*ended=*/true), ResponseReader::State::kComplete);
  EXPECT_EQ(reader.message().status, 404);
  EXPECT_EQ(reader.message().body, "abc");
}

TEST(HttpCodec, WritesALengthOnlyWhereABodyIsAllowed) {
  EXPECT_EQ(head_text(HttpResponse(200, "{}")),
            "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: 2\r\n\r\n");
  EXPECT_EQ(head_text(HttpResponse(204)), "HTTP/1.1 204 No Content\r\n\r\n");
  EXPECT_EQ(head_text(HttpResponse(304)), "HTTP/1.1 304 Not Modified\r\n\r\n");
  HttpRequest request;
  request.target = "/a";
  EXPECT_EQ(head_text(request), "GET /a HTTP/1.1\r\n\r\n");
  request.method = "POST";
  EXPECT_EQ(head_text(request), "POST /a HTTP/1.1\r\ncontent-length: 0\r\n\r\n");
}

TEST(HttpCodec, AHeaderValueCannotStartAnotherHeader) {
  HttpResponse response(204);
  response.headers["location"] = "a\r\nset-cookie: b\x7F";
  EXPECT_EQ(head_text(response), "HTTP/1.1 204 No Content\r\nlocation: a  set-cookie: b \r\n\r\n");
}

TEST(HttpCodec, DatesAreInGmt) {
  EXPECT_EQ(http_date(951'782'461), "Tue, 29 Feb 2000 00:01:01 GMT");
}

}  // namespace
}  // namespace leveret::server::codec_test
