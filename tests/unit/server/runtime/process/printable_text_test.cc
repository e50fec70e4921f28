#include "server/runtime/process/printable_text.h"

#include <gtest/gtest.h>
#include <string>
#include <string_view>

namespace leveret::server::printable_text_test {
namespace {

std::string printable(std::string_view text) {
  spdlog::memory_buf_t out;
  append_printable(text, &out);
  return {out.data(), out.size()};
}

TEST(PrintableText, LeavesLettersOfAllLanguagesAlone) {
  for (const char* text : {"", "orders.#", "C:\\new", "Ærø", "注文", "заказы", "🐇 🐇"}) {
    EXPECT_EQ(printable(text), text);
  }
}

TEST(PrintableText, HasNothingThatEndsALine) {
  EXPECT_EQ(printable("a\nb\r\nc"), "a\\nb\\r\\nc");
  EXPECT_EQ(printable("a\vb\fc"), "a\\x0bb\\x0cc");
  EXPECT_EQ(printable("next\u0085line\u2028paragraph\u2029"),
            "next\\u0085line\\u2028paragraph\\u2029");
}

TEST(PrintableText, HasNothingThatATerminalActsOn) {
  EXPECT_EQ(printable("\x1b[2J\a\b\t\x7f"), "\\x1b[2J\\x07\\x08\\t\\x7f");
  EXPECT_EQ(printable(std::string_view("\0", 1)), "\\x00");
  EXPECT_EQ(printable("\u009b2J"), "\\u009b2J");
  EXPECT_EQ(printable("user \u202egnp.exe\u2066"), "user \\u202egnp.exe\\u2066");
}

TEST(PrintableText, ShowsBytesThatAreNotUtf8) {
  EXPECT_EQ(printable("a\xff"), "a\\xff");
  EXPECT_EQ(printable("\x9b"
                      "2J"),
            "\\x9b2J");
  EXPECT_EQ(printable("cut \xe6\xb3"), "cut \\xe6\\xb3");
  EXPECT_EQ(printable("\xc0\x8a"), "\\xc0\\x8a");
  EXPECT_EQ(printable("\xe6\n"), "\\xe6\\n");
}

}  // namespace
}  // namespace leveret::server::printable_text_test
