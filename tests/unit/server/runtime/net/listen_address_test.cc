#include "server/runtime/net/listen_address.h"

#include <gtest/gtest.h>
#include <stdexcept>
#include <string>
#include <vector>

namespace leveret::server::listen_address_test {
namespace {

std::vector<std::string> addresses(const std::string& text) {
  std::vector<std::string> all;
  for (const auto& address : listen_addresses(text)) all.push_back(address.to_string());
  return all;
}

TEST(ListenAddress, IsItselfWhenItIsANumber) {
  EXPECT_EQ(addresses("10.0.0.1"), std::vector<std::string>{"10.0.0.1"});
  EXPECT_EQ(addresses("::"), std::vector<std::string>{"::"});
}

TEST(ListenAddress, OfLocalhostAreThoseOfBothFamilies) {
  EXPECT_EQ(addresses("localhost"), (std::vector<std::string>{"127.0.0.1", "::1"}));
  EXPECT_EQ(addresses(""), addresses("localhost"));
}

TEST(ListenAddress, StarIsAllOfBothFamilies) {
  EXPECT_EQ(addresses("*"), (std::vector<std::string>{"0.0.0.0", "::"}));
}

TEST(ListenAddress, ThatNoHostHasIsAnErrorThatNamesIt) {
  // Too long for a name, so nobody is asked for it.
  const std::string host(300, 'x');
  try {
    listen_addresses(host);
    FAIL();
  } catch (const std::runtime_error& error) {
    EXPECT_NE(std::string(error.what()).find(host), std::string::npos);
  }
}

}  // namespace
}  // namespace leveret::server::listen_address_test
