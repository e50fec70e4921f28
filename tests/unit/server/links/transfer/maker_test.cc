#include "server/links/transfer/maker.h"

#include <gtest/gtest.h>
#include <memory>
#include <stdexcept>
#include <string>

#include "protocol/field_table.h"

namespace leveret::server::maker_test {
namespace {

// The user "ann" has made a shovel from the queue "in" to the exchange "out". Nothing connects.
struct ShovelRightsTest : testing::Test {
  ShovelRightsTest() {
    definitions.vhosts.emplace_back().name = "/";
    definitions.users.emplace_back().name = "ann";
    definitions.permissions = {{"ann", "/", "", "^out$", "^in$"}};
    shovel.source.uris = shovel.destination.uris = {parse_url("amqp://").value()};
    shovel.source.queue = "in";
    shovel.destination.exchange = "out";
  }
  ShovelRights rights() const {
    return {parameter, {std::make_shared<config::AccessTable>(definitions), {"guest"}}};
  }
  bool is_allowed() const {
    try {
      rights().check(shovel);
      return true;
    } catch (const ShovelNotAllowed&) {
      return false;
    }
  }

  config::Definitions definitions;
  config::ShovelSettings shovel;
  const config::ParameterDefinition plain{"/", config::ParameterDefinition::kShovel, "s",
                                          protocol::FieldTableBuilder().table("value", "").take()};
  config::ParameterDefinition parameter = with_maker(plain, {"ann"}, Peer());
};

TEST_F(ShovelRightsTest, BothEndsNeedTheCurrentPermissionsOfTheMaker) {
  EXPECT_TRUE(is_allowed());
  definitions.permissions[0].read = "^other$";
  EXPECT_FALSE(is_allowed());
  definitions.permissions[0] = {"ann", "/", "", "^other$", "^in$"};
  EXPECT_FALSE(is_allowed());
  definitions.permissions.clear();
  EXPECT_FALSE(is_allowed());
}

TEST_F(ShovelRightsTest, AnAdministratorIsUnrestrictedOnlyWhileTheUserHasTheTag) {
  parameter = with_maker(plain, {"ann", Identity::Source::kOwn, {"administrator"}}, Peer());
  definitions.permissions.clear();
  definitions.users[0].tags = {"administrator"};
  EXPECT_TRUE(is_allowed());
  definitions.users[0].tags = {"policymaker"};
  EXPECT_FALSE(is_allowed());
  definitions.users.clear();
  EXPECT_FALSE(is_allowed());
  parameter = without_maker(parameter);
  EXPECT_TRUE(is_allowed());
}

TEST_F(ShovelRightsTest, AUriCannotBorrowAnotherUser) {
  EXPECT_EQ(rights().identity_for(parse_url("amqp://ann@").value()).name, "ann");
  EXPECT_THROW(rights().identity_for(parse_url("amqp://bob@").value()), ShovelNotAllowed);
  EXPECT_THROW(rights().check_loopback_login(parse_url("amqp://guest:guest@localhost").value()),
               ShovelNotAllowed);
  // A URI with a host and without a user would log in as guest.
  shovel.destination.uris = {parse_url("amqp://localhost").value()};
  EXPECT_FALSE(is_allowed());
}

TEST_F(ShovelRightsTest, TheMakerSurvivesExportAndImport) {
  const protocol::FieldValue exported{'F', exported_maker(parameter).value().bytes()};
  EXPECT_EQ(with_imported_maker(plain, exported), parameter);
  EXPECT_EQ(without_maker(parameter), plain);
  EXPECT_THROW(with_imported_maker(plain, protocol::FieldValue()), std::invalid_argument);
}

}  // namespace
}  // namespace leveret::server::maker_test
