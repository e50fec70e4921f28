#include "config/rule/linear_regex.h"

#include <gtest/gtest.h>
#include <random>
#include <string>
#include <thread>

namespace leveret::config::rule::linear_regex_test {
namespace {

constexpr const char* kEmail = R"([\w.%+-]{1,64}@[A-Za-z0-9.-]{1,255}\.[A-Za-z]{2,63})";

std::string random_text(std::string_view alphabet, std::size_t size = 1 << 20) {
  std::mt19937 random(1);
  std::string text(size, ' ');
  for (char& c : text) c = alphabet[random() % alphabet.size()];
  return text;
}

TEST(LinearRegex, OrdinaryPatternsReadAMebibyte) {
  for (const char* alphabet : {"etaoin shrdlu, <>/", "ABCXYZabcxyz0123456789+/"}) {
    const std::string text = random_text(alphabet);
    for (const auto& [pattern, match] :
         {std::pair(kEmail, "zoe@example.org"),
          {"(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "0A1B2C3D-0000-4000-8000-0123456789ab"},
          {R"(\b[A-Z]{2}\d{2}( \d{4}){3,7})", "DE00 1234 5678 9012"},
          {"(?i)refund|chargeback|complaint|lawyer|urgent", "URGENT"},
          {R"(\p{Lu}\pL{2,20}!)", "Zoë!"},
          {R"(^.*total: \d{1,20}$)", "total: 7"}}) {
      const LinearRegex regex(pattern);
      WorkBudget budget;
      EXPECT_FALSE(regex.occurs_in(text, budget)) << pattern;
      EXPECT_FALSE(budget.exceeded()) << pattern;
      budget = WorkBudget();
      EXPECT_TRUE(regex.occurs_in(text + " " + match, budget)) << pattern;
    }
  }
}

TEST(LinearRegex, ManySearchesShareTheLimit) {
  const LinearRegex regex(kEmail);
  for (const auto& [count, size] : {std::pair(24, 1U << 20), {5000, 40U}}) {
    const std::string text = random_text("etaoin shrdlu", size);
    WorkBudget budget;
    for (int i = 0; i < count; ++i) regex.occurs_in(text, budget);
    EXPECT_FALSE(budget.exceeded()) << size;
  }
}

// A large pattern is compiled in another form.
TEST(LinearRegex, TheSizeOfAPatternDoesNotChangeItsMeaning) {
  for (const std::string pattern :
       {"^a#", "#a$", "^#a*$", "#", "(?m)^b#$", R"(\bb#\b)", "^a#|b$", "(?i)Ä#.", "(?s)a#.*"}) {
    const auto with = [&](const char* part) {
      return std::string(pattern).replace(pattern.find('#'), 1, part);
    };
    const LinearRegex small(with("x?"));
    const LinearRegex large(with("x{0,600}"));
    for (const char* text : {"", "a", "ab", "ba", "a\nb\n", "äö", "\xFF b", "cabc"}) {
      WorkBudget budget;
      EXPECT_EQ(large.occurs_in(text, budget), small.occurs_in(text, budget)) << pattern << text;
    }
  }
}

TEST(LinearRegex, ASlowSearchIsStoppedAndLeavesThePatternUsable) {
  const std::string text = random_text("ab");
  const std::string match = std::string(1000, 'a') + "c";
  for (const char* pattern : {"a[ab]{30}c", "a[ab]{900}c", "a.{200}c"}) {
    const LinearRegex regex(pattern);
    const auto search = [&] {
      WorkBudget budget;
      EXPECT_FALSE(regex.occurs_in(text + match, budget)) << pattern;
      EXPECT_TRUE(budget.exceeded()) << pattern;
      WorkBudget unlimited(UINT64_MAX);
      EXPECT_TRUE(regex.occurs_in(text.substr(0, 15'000) + match, unlimited)) << pattern;
    };
    search();
    // Another thread would hang on a lock that the interruption has left behind.
    std::thread(search).join();
  }
}

TEST(LinearRegex, SlowSearchesInShortTextsAddUp) {
  const std::string text = random_text("ab");
  const LinearRegex regex("a[ab]{30}c");
  WorkBudget budget;
  for (std::size_t at = 0; at < text.size(); at += 1000)
    regex.occurs_in(text.substr(at, 1000), budget);
  EXPECT_TRUE(budget.exceeded());
}

}  // namespace
}  // namespace leveret::config::rule::linear_regex_test
