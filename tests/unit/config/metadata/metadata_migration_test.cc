#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "config/metadata/metadata_database.h"
#include "config/metadata/sqlite.h"
#include "metadata_test_database.h"

namespace leveret::config::metadata_migration_test {
namespace {

void fill(const TestDirectory& directory) {
  MetadataDatabase store(options_for(directory));
  store.commit({put_vhost({"/", "old", {}, {}}, Origin::kClient),
                put_queue(queue_named("q"), 9, Origin::kClient)});
}

// One version more than there is: every vhost gets another description.
std::vector<Migration> with_a_step() {
  std::vector<Migration> all(known_migrations().begin(), known_migrations().end());
  all.emplace_back([](Contents* contents) {
    for (auto& [key, row] : (*contents)["vhosts"]) row.at(1) = std::string("migrated");
  });
  return all;
}
const std::vector<Migration> kStep = with_a_step();
const std::string kNow = std::to_string(current_version());
const std::string kNext = std::to_string(current_version() + 1);

TEST(MetadataMigration, AStepRunsOnceAndTheOldFilesAreKept) {
  const TestDirectory directory;
  fill(directory);
  const std::string before = directory.read(kPrimaryFile);
  MetadataOptions options = options_for(directory);
  options.migrations = kStep;
  {
    MetadataDatabase store(options);
    ASSERT_EQ(store.notices().size(), 1u);
    EXPECT_EQ(store.notices()[0],
              "definitions brought from version " + kNow + " of the format to " + kNext);
    const StoredDefinitions all = store.take_stored();
    EXPECT_EQ(all.vhosts.at(0).definition.description, "migrated");
    EXPECT_EQ(all.queues.size(), 1u);
    EXPECT_EQ(store.take_store_id(), 10u);
    store.commit({put_vhost({"/", "changed since", {}, {}}, Origin::kClient)});
  }
  EXPECT_EQ(directory.read("definitions.db.version-" + kNow + "-1"), before);
  EXPECT_EQ(inspect_file(directory.file(kMirrorFile), current_version() + 1).meta.version,
            current_version() + 1);
  MetadataDatabase store(options);
  EXPECT_TRUE(store.notices().empty());
  EXPECT_EQ(store.take_stored().vhosts.at(0).definition.description, "changed since");
}

TEST(MetadataMigration, SalvagedRowsAreMigrated) {
  const TestDirectory directory;
  fill(directory);
  for (const char* name : {kPrimaryFile, kMirrorFile}) {
    directory.write(name, directory.read(name).replace(0, 16, 16, 'x'));
  }
  MetadataOptions options = options_for(directory);
  options.migrations = kStep;
  MetadataDatabase store(options);
  const StoredDefinitions all = store.take_stored();
  ASSERT_EQ(all.vhosts.size(), 1u);
  EXPECT_EQ(all.vhosts[0].definition.description, "migrated");
  EXPECT_EQ(all.queues.size(), 1u);
}

TEST(MetadataMigration, FilesOfALaterVersionAreRefusedAndNotTouched) {
  const TestDirectory directory;
  MetadataOptions later = options_for(directory);
  later.migrations = kStep;
  fill(directory);
  { const MetadataDatabase store(later); }
  std::filesystem::remove(directory.file("definitions.db.version-" + kNow + "-1"));
  std::filesystem::remove(directory.file("definitions.mirror.db.version-" + kNow + "-1"));
  const std::string before = directory.read(kPrimaryFile);
  const std::vector<std::string> names = directory.names();
  for (const bool damaged : {false, true}) {
    if (damaged) {
      for (const char* name : {kPrimaryFile, kMirrorFile}) {
        directory.write(name, directory.read(name).replace(0, 16, 16, 'x'));
      }
    }
    try {
      const MetadataDatabase store(options_for(directory));
      ADD_FAILURE() << "opened";
    } catch (const DatabaseError& error) {
      EXPECT_EQ(error.what(), directory.file(kPrimaryFile) + ": has version " + kNext +
                                  " of the format, written by a later Leveret; this one reads "
                                  "versions up to " +
                                  kNow);
    }
    if (!damaged) {
      EXPECT_EQ(directory.read(kPrimaryFile), before);
    }
    EXPECT_EQ(directory.names(), names);
  }
}

void bind_row(sqlite::Statement& insert, const Row& row) {
  int parameter = 0;
  for (const Value& value : row) {
    ++parameter;
    if (const auto* number = std::get_if<std::int64_t>(&value)) insert.bind(parameter, *number);
    if (const auto* text = std::get_if<std::string>(&value)) insert.bind_text(parameter, *text);
    if (const auto* blob = std::get_if<Blob>(&value)) insert.bind_blob(parameter, blob->bytes);
  }
}

// As an earlier version wrote it: bindings without age and end, and in version 1 policies without
// the column `merge`.
void write_version(int version, const std::string& path, const std::vector<Change>& changes) {
  sqlite::Database database(path);
  for (std::string sql : create_statements()) {
    const std::size_t at = sql.find("merge INTEGER NOT NULL, ");
    if (at != std::string::npos && version == 1) sql.erase(at, 24);
    const std::size_t age = sql.find("ordinal ");
    if (age != std::string::npos) sql.erase(age, sql.find("origin ") - age);
    database.execute(sql);
  }
  Contents contents;
  const auto insert = [&](const std::string& table, Row row) {
    row.emplace_back(std::int64_t{row_checksum(table, row)});
    std::string places = "?";
    for (std::size_t i = 1; i < row.size(); ++i) places += ", ?";
    auto statement = database.prepare("INSERT INTO " + table + " VALUES (" + places + ")");
    bind_row(statement, row);
    statement.step();
  };
  for (Change change : changes) {
    const std::string table = table_of(change.kind).name;
    if (change.kind == Kind::kBinding) change.row.erase(change.row.end() - 3, change.row.end() - 1);
    if (version == 1 && (change.kind == Kind::kPolicy || change.kind == Kind::kOperatorPolicy)) {
      change.row.erase(change.row.end() - 2);
    }
    insert(table, change.row);
    contents[table].emplace(key_of(table, change.row), change.row);
  }
  Meta meta{version, 1, 1, 0, 0};
  count_rows(contents, &meta);
  insert(std::string(kMetaTable), meta_row(meta));
}

TEST(MetadataMigration, BindingsOfVersion2GetAnAgeThatStays) {
  for (const bool damaged : {false, true}) {
    const TestDirectory directory;
    for (const char* name : {kPrimaryFile, kMirrorFile}) {
      write_version(2, directory.file(name),
                    {put_binding(binding_to("q", "b"), Origin::kClient),
                     put_binding(binding_to("q", "a"), Origin::kConfiguration)});
      if (damaged) directory.write(name, directory.read(name).replace(0, 16, 16, 'x'));
    }
    for (int start = 0; start < 2; ++start) {
      const AllStored all = reopened(directory);
      ASSERT_EQ(all.bindings.size(), 2u);
      EXPECT_EQ(all.bindings[0].origin, Origin::kConfiguration);
      EXPECT_EQ(all.bindings[0].definition.ordinal, 1);
      EXPECT_EQ(all.bindings[1].definition.routing_key, "b");
      EXPECT_EQ(all.bindings[1].definition.ordinal, 2);
      EXPECT_EQ(all.bindings[1].definition.expires_at_ms, 0);
    }
  }
}

TEST(MetadataMigration, PoliciesOfVersion1DoNotMerge) {
  for (const bool damaged : {false, true}) {
    const TestDirectory directory;
    const PolicyDefinition policy{"/", "p", "^a", ApplyTo::kQueues, 3, "definition"};
    const PolicyDefinition limit{"/", "o", "^b", ApplyTo::kAll, -3, "limits"};
    for (const char* name : {kPrimaryFile, kMirrorFile}) {
      write_version(
          1, directory.file(name),
          {put_queue(queue_named("q"), 9, Origin::kClient), put_policy(policy, Origin::kClient),
           put_operator_policy(limit, Origin::kClient)});
      if (damaged) directory.write(name, directory.read(name).replace(0, 16, 16, 'x'));
    }
    const AllStored all = reopened(directory);
    EXPECT_EQ(all.queues.size(), 1u);
    ASSERT_EQ(all.policies.size(), 1u);
    EXPECT_EQ(all.policies[0].definition.name, "p");
    EXPECT_EQ(all.policies[0].definition.apply_to, ApplyTo::kQueues);
    EXPECT_EQ(all.policies[0].definition.priority, 3);
    EXPECT_EQ(all.policies[0].definition.definition, "definition");
    EXPECT_FALSE(all.policies[0].definition.merge);
    ASSERT_EQ(all.operator_policies.size(), 1u);
    EXPECT_EQ(all.operator_policies[0].definition.definition, "limits");
    EXPECT_FALSE(all.operator_policies[0].definition.merge);
  }
}

}  // namespace
}  // namespace leveret::config::metadata_migration_test
