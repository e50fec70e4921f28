#include "server/runtime/http/gzip.h"

#include <gtest/gtest.h>
#include <random>
#include <string>
#include <zlib.h>

namespace leveret::server::gzip_test {
namespace {

HttpResponse response_for_encodings(const std::string& accepted, const std::string& body) {
  HttpRequest request;
  request.headers["accept-encoding"] = accepted;
  HttpResponse response(200, body);
  compress_for(request, response);
  return response;
}

// Empty unless `packed` is one complete gzip stream of at most 64 KiB of text.
std::string gunzip(std::string packed) {
  std::string text(64 * 1024, '\0');
  z_stream stream{};
  if (inflateInit2(&stream, MAX_WBITS + 16) != Z_OK) return "";
  stream.next_in = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_in = static_cast<uInt>(packed.size());
  stream.next_out = reinterpret_cast<Bytef*>(text.data());
  stream.avail_out = static_cast<uInt>(text.size());
  const bool is_complete = inflate(&stream, Z_FINISH) == Z_STREAM_END && stream.avail_in == 0;
  text.resize(is_complete ? stream.total_out : 0);
  inflateEnd(&stream);
  return text;
}

void expect_uncompressed(const std::string& accepted, const std::string& body) {
  const HttpResponse response = response_for_encodings(accepted, body);
  EXPECT_EQ(response.header("content-encoding"), "") << accepted;
  EXPECT_EQ(response.body, body) << accepted;
}

TEST(Gzip, CompressesForAClientThatAcceptsIt) {
  std::string body;
  for (int i = 0; i < 2000; ++i) body += "queue " + std::to_string(i) + "\n";
  for (const char* accepted : {"gzip", "deflate, gzip, br", "br,gzip"}) {
    const HttpResponse response = response_for_encodings(accepted, body);
    EXPECT_EQ(response.header("content-encoding"), "gzip") << accepted;
    EXPECT_LT(response.body.size(), body.size());
    EXPECT_EQ(gunzip(response.body), body);
  }
}

TEST(Gzip, LeavesTheBodyForOtherClients) {
  for (const char* accepted : {"", "identity", "br, deflate", "gzip;q=0", "gzip; q=0.0, br"})
    expect_uncompressed(accepted, std::string(4096, 'a'));
}

TEST(Gzip, LeavesASmallBody) {
  expect_uncompressed("gzip", std::string(511, 'a'));
  EXPECT_EQ(gunzip(response_for_encodings("gzip", std::string(512, 'a')).body).size(), 512U);
}

TEST(Gzip, LeavesABodyThatWouldGrow) {
  std::mt19937 random(1);
  std::string noise(4096, '\0');
  for (char& byte : noise) byte = static_cast<char>(random());
  expect_uncompressed("gzip", noise);
}

}  // namespace
}  // namespace leveret::server::gzip_test
