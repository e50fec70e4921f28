#include "server/tools/ctl/command_table.h"

#include <gtest/gtest.h>
#include <set>

namespace leveret::ctl::command_table_test {
namespace {

TEST(CtlCommandTable, EveryCommandIsDocumentedAndHasAUniqueName) {
  for (const CommandTable* table : {&command_table(), &plugin_command_table()}) {
    std::set<std::string_view> names;
    for (const CommandGroup& group : *table) {
      for (const Command& command : group.commands) {
        SCOPED_TRACE(command.usage);
        EXPECT_TRUE(names.insert(command.name()).second);
        EXPECT_FALSE(command.summary.empty() || command.summary.ends_with('.'));
        EXPECT_LE(command.summary.size(), 48U) << "the list of commands must fit 80 columns";
        EXPECT_TRUE(command.description.ends_with('.'));
        EXPECT_NE(command.example.find(command.name()), command.example.npos);
        EXPECT_TRUE(command.run);
      }
    }
  }
}

TEST(CtlCommandTable, OptionsOfOneNameAreParsedAlike) {
  for (const CommandOption& option : all_options()) {
    const CommandOption first = find_option("--" + std::string(option.name)).value();
    EXPECT_EQ(first.value.empty(), option.value.empty()) << option.name;
    if (option.letter == '\0') continue;
    EXPECT_EQ(find_option(std::string{'-', option.letter}).value().name, option.name);
  }
}

TEST(CtlCommandTable, NoCommandIsListedAsMissing) {
  for (const MissingCommands& missing : missing_commands()) {
    const std::string names = " " + std::string(missing.names) + " ";
    for (const std::string& name : command_names(command_table()))
      EXPECT_EQ(names.find(" " + name + " "), names.npos) << name;
  }
}

TEST(CtlInvocation, TakesOptionsAnywhereBeforeTwoDashes) {
  const Invocation call({"-p", "shop", "move", "--count=3", "a", "--dry-run", "--", "--url"});
  EXPECT_EQ(call.words, (std::vector<std::string>{"move", "a", "--url"}));
  EXPECT_EQ(call.option("vhost"), "shop");
  EXPECT_EQ(call.option("count"), "3");
  EXPECT_TRUE(call.has("dry-run"));
}

TEST(CtlInvocation, AnArgumentMayStartWithOneDash) {
  EXPECT_EQ(Invocation({"add_user", "app", "-y"}).words.back(), "-y");
  EXPECT_EQ(Invocation({"add_user", "app", "-p=x"}).words.back(), "-p=x");
  EXPECT_EQ(Invocation({"backup", "-"}).words.back(), "-");
  EXPECT_TRUE(Invocation({"purge_queue", "q", "-y"}).has("yes"));
}

TEST(CtlInvocation, EncodesNamesInPathsAndRefusesEmptyOnes) {
  EXPECT_EQ(Invocation({"why", "a/{1}"}).fill("queues/{v}/{1}", true), "queues/%2F/a%2F%7B1%7D");
  EXPECT_THROW(Invocation({"why", ""}).fill("queues/{v}/{1}", true), Failure);
}

}  // namespace
}  // namespace leveret::ctl::command_table_test
