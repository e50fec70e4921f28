#include "config/metadata/metadata_database.h"

#include <future>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <sys/stat.h>
#include <vector>

#include "config/metadata/sqlite.h"
#include "metadata_test_database.h"

namespace leveret::config::metadata_database_test {
namespace {

using Error = std::optional<std::string>;

// Submits and waits for the answer.
Error store(MetadataDatabase& store, std::vector<Change> changes) {
  std::promise<Error> answer;
  store.submit(std::move(changes), [&](const Error& error) { answer.set_value(error); });
  return answer.get_future().get();
}

TEST(MetadataDatabase, KeepsEveryColumnOfEveryKind) {
  const TestDirectory directory;
  const std::string odd("a\0\xff'\"\n:;", 9);
  {
    MetadataDatabase store(options_for(directory));
    VhostDefinition vhost{odd, "what it is for", {"one", "", odd}, {7, -1}};
    UserDefinition user{"u", "hash", "rabbit_password_hashing_sha512", {"administrator"}, {1, 2}};
    ExchangeDefinition exchange;
    exchange.vhost = odd;
    exchange.name = "x";
    exchange.type = "headers";
    exchange.auto_delete = true;
    exchange.internal = true;
    exchange.arguments = odd;
    QueueDefinition queue{odd, "q", true, true, odd};
    BindingDefinition binding{odd, "x", "y", DestinationKind::kExchange, "k", odd};
    PolicyDefinition policy{odd, "p", "^a", ApplyTo::kQuorumQueues, -3, odd, /*merge=*/true};
    PolicyDefinition operator_policy{odd, "o", "^b", ApplyTo::kStreams, 3, ""};
    store.commit({put_vhost(vhost, Origin::kConfiguration), put_user(user, Origin::kClient),
                  put_permission({"u", odd, "c", "w", "r"}, Origin::kClient),
                  put_topic_permission({"u", odd, "x", "w", "r"}, Origin::kConfiguration),
                  put_exchange(exchange, Origin::kClient),
                  put_queue(queue, 5, Origin::kConfiguration),
                  put_binding(binding, Origin::kClient), put_policy(policy, Origin::kClient),
                  put_operator_policy(operator_policy, Origin::kConfiguration),
                  put_parameter({odd, "shovel", "s", odd}, Origin::kClient)});
  }
  const AllStored all = reopened(directory);
  ASSERT_EQ(all.vhosts.size(), 1u);
  EXPECT_EQ(all.vhosts[0].definition.name, odd);
  EXPECT_EQ(all.vhosts[0].definition.description, "what it is for");
  EXPECT_EQ(all.vhosts[0].definition.tags, (std::vector<std::string>{"one", "", odd}));
  EXPECT_EQ(all.vhosts[0].definition.limits.max_connections, 7);
  EXPECT_EQ(all.vhosts[0].definition.limits.max_queues, -1);
  EXPECT_EQ(all.vhosts[0].origin, Origin::kConfiguration);
  ASSERT_EQ(all.users.size(), 1u);
  EXPECT_EQ(all.users[0].definition.password_hash, "hash");
  EXPECT_EQ(all.users[0].definition.hashing_algorithm, "rabbit_password_hashing_sha512");
  EXPECT_EQ(all.users[0].definition.tags, std::vector<std::string>{"administrator"});
  EXPECT_EQ(all.users[0].definition.limits.max_channels, 2);
  EXPECT_EQ(all.users[0].origin, Origin::kClient);
  ASSERT_EQ(all.permissions.size(), 1u);
  EXPECT_EQ(all.permissions[0].definition.configure, "c");
  EXPECT_EQ(all.permissions[0].definition.write, "w");
  EXPECT_EQ(all.permissions[0].definition.read, "r");
  ASSERT_EQ(all.topic_permissions.size(), 1u);
  EXPECT_EQ(all.topic_permissions[0].definition.exchange, "x");
  ASSERT_EQ(all.exchanges.size(), 1u);
  EXPECT_EQ(all.exchanges[0].definition.type, "headers");
  EXPECT_TRUE(all.exchanges[0].definition.auto_delete);
  EXPECT_TRUE(all.exchanges[0].definition.internal);
  EXPECT_EQ(all.exchanges[0].definition.arguments, odd);
  ASSERT_EQ(all.queues.size(), 1u);
  EXPECT_EQ(all.queues[0].definition.name, "q");
  EXPECT_TRUE(all.queues[0].definition.auto_delete);
  EXPECT_EQ(all.queues[0].definition.arguments, odd);
  EXPECT_EQ(all.queues[0].store_id, 5u);
  EXPECT_EQ(all.queues[0].origin, Origin::kConfiguration);
  ASSERT_EQ(all.bindings.size(), 1u);
  EXPECT_EQ(all.bindings[0].definition.destination_kind, DestinationKind::kExchange);
  EXPECT_EQ(all.bindings[0].definition.destination, "y");
  EXPECT_EQ(all.bindings[0].definition.routing_key, "k");
  EXPECT_EQ(all.bindings[0].definition.arguments, odd);
  ASSERT_EQ(all.policies.size(), 1u);
  EXPECT_EQ(all.policies[0].definition.apply_to, ApplyTo::kQuorumQueues);
  EXPECT_EQ(all.policies[0].definition.priority, -3);
  EXPECT_EQ(all.policies[0].definition.definition, odd);
  EXPECT_TRUE(all.policies[0].definition.merge);
  ASSERT_EQ(all.operator_policies.size(), 1u);
  EXPECT_EQ(all.operator_policies[0].definition.apply_to, ApplyTo::kStreams);
  EXPECT_FALSE(all.operator_policies[0].definition.merge);
  ASSERT_EQ(all.parameters.size(), 1u);
  EXPECT_EQ(all.parameters[0].definition.component, "shovel");
  EXPECT_EQ(all.parameters[0].definition.value, odd);
}

TEST(MetadataDatabase, APutReplacesAndARemovalNeedsTheKeyAlone) {
  const TestDirectory directory;
  {
    MetadataDatabase store(options_for(directory));
    QueueDefinition queue = queue_named("q");
    store.commit({put_queue(queue, 1, Origin::kClient), put_queue(queue_named("gone"), 2, {})});
    queue.auto_delete = true;
    store.commit({put_queue(queue, 3, Origin::kClient), {Kind::kQueue, true, {"/", "gone"}}});
    store.commit({{Kind::kQueue, true, {"/", "never there"}}});
  }
  const AllStored all = reopened(directory);
  ASSERT_EQ(all.queues.size(), 1u);
  EXPECT_TRUE(all.queues[0].definition.auto_delete);
  EXPECT_EQ(all.queues[0].store_id, 3u);
}

TEST(MetadataDatabase, BindingsThatDifferInArgumentsAloneAreTwo) {
  const TestDirectory directory;
  {
    MetadataDatabase store(options_for(directory));
    BindingDefinition one = binding_to("q", "k"), two = one;
    two.arguments = "x";
    store.commit({put_binding(one, {}), put_binding(two, {})});
  }
  EXPECT_EQ(reopened(directory).bindings.size(), 2u);
}

TEST(MetadataDatabase, StoreIdsBeginAtOneAndAreNeverReused) {
  const TestDirectory directory;
  {
    MetadataDatabase store(options_for(directory));
    EXPECT_EQ(store.take_store_id(), 1u);
    EXPECT_EQ(store.take_store_id(), 2u);
    const Change put = put_queue(queue_named("q"), 2, Origin::kClient);
    store.commit({put});
    store.commit({removal(put)});
  }
  {
    MetadataDatabase store(options_for(directory));
    EXPECT_EQ(store.take_store_id(), 3u);
  }
  // Not even when the counter is lost with both copies.
  for (const char* name : {kPrimaryFile, kMirrorFile}) {
    std::string bytes = directory.read(name);
    for (std::size_t at = 0; (at = bytes.find("meta", at)) != std::string::npos; ++at) {
      bytes[at] = 'x';
    }
    // The page of the table meta: the first with rows.
    for (std::size_t page = 4096; page < bytes.size(); page += 4096) {
      if (bytes[page] == 10 && bytes[page + 4] == 1) {
        bytes.replace(page, 4096, 4096, '\0');
        break;
      }
    }
    directory.write(name, bytes);
  }
  MetadataDatabase store(options_for(directory));
  EXPECT_GT(store.take_store_id(), 1000u);
}

TEST(MetadataDatabase, WhatWaitsTogetherIsOneTransaction) {
  const TestDirectory directory;
  constexpr int kSubmits = 200;
  {
    MetadataDatabase store(options_for(directory));
    std::promise<void> all_done;
    std::vector<int> order;
    for (int i = 0; i < kSubmits; ++i) {
      store.submit({put_queue(queue_named("q" + std::to_string(i)), i + 1, Origin::kClient)},
                   [&, i](const Error& error) {
                     EXPECT_FALSE(error);
                     order.push_back(i);
                     if (i + 1 == kSubmits) all_done.set_value();
                   });
    }
    store.start([](const std::string& error) { ADD_FAILURE() << error; });
    all_done.get_future().wait();
    EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
  }
  EXPECT_EQ(reopened(directory).queues.size(), static_cast<std::size_t>(kSubmits));
  // The first transaction created the file.
  EXPECT_EQ(inspect_file(directory.file(kPrimaryFile), current_version()).meta.generation, 2);
}

TEST(MetadataDatabase, ACompletionMeansThatTheFileHasIt) {
  const TestDirectory directory, copy;
  MetadataDatabase original(options_for(directory));
  original.start([](const std::string& error) { ADD_FAILURE() << error; });
  ASSERT_EQ(store(original, {put_queue(queue_named("q"), 1, Origin::kClient)}), std::nullopt);
  // As a crash at this moment leaves it; the mirror may be behind.
  for (const std::string& name : directory.names()) copy.write(name, directory.read(name));
  EXPECT_EQ(reopened(copy).queues.size(), 1u);
}

TEST(MetadataDatabase, StopStoresWhatWasSubmitted) {
  const TestDirectory directory;
  {
    MetadataDatabase store(options_for(directory));
    store.start([](const std::string& error) { ADD_FAILURE() << error; });
    for (int i = 1; i <= 50; ++i) {
      store.submit({put_queue(queue_named(std::to_string(i)), i, {})}, [](const Error&) {});
    }
  }
  EXPECT_EQ(reopened(directory).queues.size(), 50u);
}

// A vhost whose description fills so many pages.
Change big(const std::string& name, std::size_t pages) {
  return put_vhost({name, std::string(pages * 4096, 'x'), {}, {}}, Origin::kClient);
}

TEST(MetadataDatabase, AFullDiskRefusesUntilResumeAndHarmsNothing) {
  const TestDirectory directory;
  {
    MetadataOptions options = options_for(directory);
    options.pages_max = 40;
    MetadataDatabase full(options);
    full.start([](const std::string& error) { ADD_FAILURE() << error; });
    const Change small = put_queue(queue_named("q"), 1, Origin::kClient);
    EXPECT_EQ(store(full, {small}), std::nullopt);
    EXPECT_TRUE(store(full, {big("big", 60)}));
    // It may build on the one that failed.
    EXPECT_TRUE(store(full, {put_queue(queue_named("later"), 2, Origin::kClient)}));
    full.resume();
    EXPECT_EQ(store(full, {put_queue(queue_named("after"), 3, Origin::kClient)}), std::nullopt);
  }
  const AllStored all = reopened(directory);
  ASSERT_EQ(all.queues.size(), 2u);
  EXPECT_EQ(all.queues[0].definition.name, "after");
  EXPECT_EQ(all.queues[1].definition.name, "q");
  EXPECT_TRUE(all.vhosts.empty());
}

TEST(MetadataDatabase, ATransactionIsStoredWholeOrNotAtAll) {
  const TestDirectory directory;
  {
    MetadataOptions options = options_for(directory);
    options.pages_max = 40;
    MetadataDatabase full(options);
    EXPECT_THROW(full.commit({put_queue(queue_named("q"), 1, {}), big("big", 60)}), DatabaseError);
    full.commit({put_queue(queue_named("r"), 2, {})});
  }
  const AllStored all = reopened(directory);
  ASSERT_EQ(all.queues.size(), 1u);
  EXPECT_EQ(all.queues[0].definition.name, "r");
}

TEST(MetadataDatabase, LogsDoNotGrowWithoutBound) {
  const TestDirectory directory;
  MetadataDatabase original(options_for(directory));
  original.start([](const std::string& error) { ADD_FAILURE() << error; });
  for (int i = 0; i < 60; ++i) ASSERT_EQ(store(original, {big("v", 50)}), std::nullopt);
  EXPECT_LT(std::filesystem::file_size(directory.file(kPrimaryFile) + std::string("-wal")),
            std::uintmax_t{8} << 20);
}

TEST(MetadataDatabase, FilesAreForTheirUserAlone) {
  const TestDirectory directory;
  MetadataDatabase store(options_for(directory));
  store.commit({put_queue(queue_named("q"), 1, Origin::kClient)});
  for (const std::string& name : directory.names()) {
    struct stat status {};
    ASSERT_EQ(::stat(directory.file(name).c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777, 0600u) << name;
  }
}

TEST(MetadataDatabase, OnlyOneProcessMayHaveIt) {
  const TestDirectory directory;
  const MetadataDatabase first(options_for(directory));
  try {
    const MetadataDatabase second(options_for(directory));
    ADD_FAILURE() << "opened twice";
  } catch (const DatabaseError& error) {
    EXPECT_NE(std::string(error.what()).find("in use by another process"), std::string::npos)
        << error.what();
  }
}

TEST(MetadataDatabase, ADirectoryInTheWayIsAClearErrorAndStays) {
  const TestDirectory directory;
  std::filesystem::create_directory(directory.file(kPrimaryFile));
  try {
    const MetadataDatabase store(options_for(directory));
    ADD_FAILURE() << "opened";
  } catch (const DatabaseError& error) {
    EXPECT_EQ(error.what(), directory.file(kPrimaryFile) + ": is not a file");
  }
}

}  // namespace
}  // namespace leveret::config::metadata_database_test
