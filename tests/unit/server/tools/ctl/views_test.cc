#include "server/tools/ctl/views/views.h"

#include <gtest/gtest.h>

#include "server/tools/ctl/views/top_view.h"

namespace leveret::ctl::views_test {
namespace {

TEST(CtlMessageView, ShowsNestedHeadersAndIndentsTheBody) {
  const JsonFields message = JsonFields::parse(R"({"id": 7, "exchange": "", "routing_key": "k",
      "properties": {"timestamp": 86400, "headers": {"x-death": [{"keys": ["a"]}], "\u001b": 1}},
      "payload_bytes": 11, "payload": "a\nMessage 8", "payload_encoding": "string"})");
  EXPECT_EQ(describe_message(message), R"(Message 7
  exchange: (default)
  routing_key: k
  timestamp: 86400 (1970-01-02 00:00:00 UTC)
  headers:
    x-death:
      [0]:
        keys: [a]
    \x1b: 1
  body: 11 bytes
    a
    Message 8
)");
}

TopSnapshot three_queues() {
  return {JsonFields(), parse_rows(R"([{"name": "stuck", "severity": "warning",
                          "text": "A long sentence that ends with the cause."}])"),
          parse_rows(R"([{"name": "busy", "message_stats": {"publish_details": {"rate": 9.5}}},
                         {"name": "stuck", "messages_ready": 1, "severity": "warning"},
                         {"name": "deep", "messages_ready": 50}])")};
}

// The first letters of the queues' names, from top to bottom.
std::string queue_initials(TopOrder order) {
  const std::vector<ScreenLine> lines = top_screen(three_queues(), order, {});
  return {lines.at(5).text.at(0), lines.at(6).text.at(0), lines.at(7).text.at(0)};
}

TEST(CtlTopView, SortsProblemsFirstUntilAKeyIsPressed) {
  TopOrder order;
  EXPECT_EQ(queue_initials(order), "sbd");
  order.press('r');
  EXPECT_EQ(queue_initials(order), "dsb");
  order.press('n');
  EXPECT_EQ(queue_initials(order), "bds");
  order.press('n');
  order.press('?');
  EXPECT_EQ(queue_initials(order), "sdb");
}

TEST(CtlTopView, FitsEveryScreenSize) {
  for (const std::size_t columns : {1U, 2U, 20U, 200U}) {
    for (const std::size_t rows : {1U, 2U, 7U, 50U}) {
      const std::vector<ScreenLine> lines = top_screen(three_queues(), {}, {columns, rows});
      EXPECT_EQ(lines.size(), rows);
      for (const ScreenLine& line : lines) EXPECT_LE(display_width(line.text), columns);
    }
  }
}

TEST(CtlTopView, WrapsAFindingInsteadOfCuttingIt) {
  EXPECT_EQ(top_screen(three_queues(), {}, {30, 24}).at(3).text, "  ends with the cause.");
}

}  // namespace
}  // namespace leveret::ctl::views_test
