#include "protocol/amqp10/address.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>

namespace leveret::protocol::amqp10::address_test {
namespace {

TEST(Amqp10Address, VersionOneEscapesOnlySlashes) {
  using enum Address::Kind;
  EXPECT_EQ(parse_address("a%2Fb%20/c"), (Address{kBareName, "", "a/b%20/c"}));
  EXPECT_EQ(parse_address("/queue/a%2Fb"), (Address{kDeclaredQueue, "", "a/b"}));
  EXPECT_EQ(parse_address("/amq/queue/50%"), (Address{kQueue, "", "50%"}));
  EXPECT_EQ(parse_address("/topic/a.#"), (Address{kExchange, "amq.topic", "a.#"}));
  EXPECT_EQ(parse_address("/exchange/x%2F/k"), (Address{kExchange, "x/", "k"}));
  EXPECT_EQ(parse_address("/exchange/x/"), (Address{kBySubject, "x"}));
  EXPECT_EQ(parse_address("/queue"), Address{kBySubject});
}

TEST(Amqp10Address, MalformedAddressesAreRefused) {
  for (const char* text : {"", "/", "/queues", "/queues/", "/queues/%", "/queues/%zz", "/queue/",
                           "/exchanges/", "/exchanges//k", "/exchanges/amq%2Edefault/k",
                           "/exchanges/x/k/", "/exchange/", "/topic/a/b"})
    EXPECT_FALSE(parse_address(text)) << text;
  EXPECT_TRUE(parse_address(queue_address(std::string(255, '/'))));
  EXPECT_FALSE(parse_address(queue_address(std::string(256, 'q'))));
}

RC_GTEST_PROP(Amqp10Address, AnyNameSurvivesVersionTwo,
              (const std::string& text, const std::string& more)) {
  const std::string name = text.substr(0, 200) + "+";
  const std::string key = more.substr(0, 200);
  const Address queue{Address::Kind::kQueue, "", name, true};
  const Address exchange{Address::Kind::kExchange, name, key, true};
  RC_ASSERT(parse_address(queue_address(name)).value() == queue);
  RC_ASSERT(parse_address(exchange_address(name, key)).value() == exchange);
}

}  // namespace
}  // namespace leveret::protocol::amqp10::address_test
