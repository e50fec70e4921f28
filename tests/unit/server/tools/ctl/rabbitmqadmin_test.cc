#include <gtest/gtest.h>

#include "protocol/base/words.h"
#include "server/tools/ctl/rabbitmqadmin/request.h"
#include "server/tools/ctl/rabbitmqadmin/syntaxes.h"

namespace leveret::ctl::rabbitmqadmin_test {
namespace {

TEST(CtlRabbitmqadmin, TellsTheTwoSyntaxesApart) {
  for (const char* line :
       {"", "list queues", "-V queues -fbash list queues name", "export definitions",
        "declare user name=a --password admin", "publish routing_key=k"})
    EXPECT_FALSE(is_admin_v2(split_words(line, " "))) << line;
  for (const char* line : {"queues list", "-V list queues list", "declare queue --name q",
                           "--non-interactive list queues", "close user_connections --username a"})
    EXPECT_TRUE(is_admin_v2(split_words(line, " "))) << line;
}

TEST(CtlRabbitmqadmin, APathNeedsAllOfItsArguments) {
  EXPECT_EQ(admin_path("queues/:vhost/:name", {{"vhost", "/"}, {"name", "a b"}}),
            "queues/%2F/a%20b");
  EXPECT_THROW(admin_path("queues/:vhost/:name", {{"vhost", "/"}, {"name", ""}}), Failure);
}

}  // namespace
}  // namespace leveret::ctl::rabbitmqadmin_test
