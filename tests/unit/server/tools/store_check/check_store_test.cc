#include <gtest/gtest.h>

#include "server/tools/store_check/check_store_report.h"

namespace leveret::server::check_store_test {
namespace {

using queue::store::FileUse;
using queue::store::VerifiedQueue;

StoreReport sample() {
  StoreReport report;
  report.store.queues = {{1, 12, 3400, 0}, {2, 0, 0, 0}, {7, 3, 30, 2}, {8, 0, 0, 0}};
  report.store.files[static_cast<std::size_t>(FileUse::kJournal)] = {2, 8192};
  report.store.damages = {{"journal-1", 40, 152, "checksum does not match"}};
  report.definitions.files = 2;
  report.definitions.bytes = 20480;
  report.definitions.queues = {{1, {"/", "orders"}}, {2, {"/", "a \"quoted\"\nname"}}};
  return report;
}

TEST(CheckStoreReport, TextHasALineForEach) {
  EXPECT_EQ(text_report(sample()), R"(queue vhost="/" name="a \"quoted\"\x0aname" messages=0 bytes=0
queue vhost="/" name="orders" messages=12 bytes=3400
queue store-id=7 messages=3 bytes=30 missing=2
damage file="journal-1" offset=40 bytes=152 what="checksum does not match"
files kind="journal" files=2 bytes=8192
files kind="definitions" files=2 bytes=20480
total messages=15 bytes=3430 missing=2 damages=1
result damaged
)");
}

TEST(CheckStoreReport, SoundOneSaysSo) {
  StoreReport report = sample();
  report.store.damages.clear();
  EXPECT_TRUE(report.sound());
  EXPECT_TRUE(text_report(report).ends_with("damages=0\nresult sound\n"));
  report.definitions.damages = {{"definitions.db", 0, 0, "broken"}};
  EXPECT_FALSE(report.sound());
}

TEST(CheckStoreReport, RepairTellsMessagesBeforeAndAfter) {
  StoreReport report = sample();
  report.repair = RepairOutcome{true, true, 15, 14, {"FORMAT was missing"}, {"damaged/a"}};
  const std::string text = text_report(report);
  EXPECT_NE(text.find("notice what=\"FORMAT was missing\"\n"
                      "set-aside file=\"damaged/a\"\n"
                      "repair changed=\"yes\" messages-before=15 messages-after=14\n"
                      "result repaired\n"),
            std::string::npos)
      << text;
  report.repair->sound = false;
  EXPECT_TRUE(text_report(report).ends_with("result damaged\n"));
  report.store.damages.clear();
  report.repair = RepairOutcome{false, true, 15, 15, {}, {}};
  EXPECT_TRUE(text_report(report).ends_with(
      "repair changed=\"nothing\" messages-before=15 messages-after=15\nresult sound\n"));
}

TEST(CheckStoreReport, DamagedNamesDoNotSpoilTheReport) {
  StoreReport report = sample();
  report.definitions.queues = {{1, {"/", "caf\xC3\xA9 \xA0r\xC3"}}};
  EXPECT_NE(json_report(report).find("\"name\":\"caf\xC3\xA9 \\\\xa0r\\\\xc3\""), std::string::npos)
      << json_report(report);
  EXPECT_NE(text_report(report).find("name=\"caf\xC3\xA9 \\xa0r\\xc3\" "), std::string::npos)
      << text_report(report);
}

TEST(CheckStoreReport, JsonSaysTheSame) {
  StoreReport report = sample();
  report.repair = RepairOutcome{true, true, 15, 14, {"note"}, {"damaged/a"}};
  const std::string text = json_report(report);
  const std::vector<std::string> parts = {
      R"("result":"repaired")",
      R"("messages":15)",
      R"("name":"orders","store_id":1,"messages":12,"bytes":3400,"missing":0})",
      R"({"store_id":7,"messages":3,"bytes":30,"missing":2})",
      R"({"file":"journal-1","offset":40,"bytes":152,"what":"checksum does not match"})",
      R"("journal":{"files":2,"bytes":8192})",
      R"("messages_before":15,"messages_after":14,"notices":["note"],"set_aside":["damaged/a"]})"};
  for (const std::string& part : parts) {
    EXPECT_NE(text.find(part), std::string::npos) << part << "\n" << text;
  }
}

}  // namespace
}  // namespace leveret::server::check_store_test
