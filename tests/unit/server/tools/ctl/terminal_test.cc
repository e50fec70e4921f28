#include "server/tools/ctl/terminal.h"

#include <gtest/gtest.h>

#include "server/tools/ctl/table.h"

namespace leveret::ctl::terminal_test {
namespace {

TEST(CtlTerminal, KeepsOnlyLineFeedsAndTabs) {
  EXPECT_EQ(printable_lines("a\n\tb\r\x1b[2J\xc2\x9b\xff"), "a\n\tb\\r\\x1b[2J\\u009b\\xff");
}

TEST(CtlTerminal, MeasuresAndCutsInColumns) {
  EXPECT_EQ(display_width("é注文"), 5U);
  EXPECT_EQ(truncate_text("abcd", 4), "abcd");
  EXPECT_EQ(truncate_text("abcde", 4), "abc…");
  EXPECT_EQ(truncate_text("注文注文", 4), "注…");
  EXPECT_EQ(truncate_text("abc", 0), "");
}

TEST(CtlTerminal, WrapsAtSpaces) {
  EXPECT_EQ(wrap_text("a bb ccc dddddd e", 4),
            (std::vector<std::string>{"a bb", "ccc", "dddddd", "e"}));
}

TEST(CtlTerminal, AlignsColumnsWithoutTrailingSpaces) {
  EXPECT_EQ(aligned_lines({{"name", "n"}, {"注文a", "10"}, {"b", ""}}),
            (std::vector<std::string>{"name   n", "注文a  10", "b"}));
}

}  // namespace
}  // namespace leveret::ctl::terminal_test
