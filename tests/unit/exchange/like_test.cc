#include "config/rule/like.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

namespace leveret::config::rule::like_test {
namespace {

using Characters = std::vector<std::string>;

std::string joined(const Characters& characters) {
  std::string text;
  for (const std::string& character : characters) text += character;
  return text;
}

// matched[i]: the pattern so far matches the first i characters.
bool matches_naively(const Characters& pattern, const Characters& text) {
  std::vector<bool> matched(text.size() + 1);
  matched[0] = true;
  for (const std::string& wanted : pattern) {
    std::vector<bool> next(text.size() + 1);
    next[0] = wanted == "%" && matched[0];
    for (std::size_t i = 1; i <= text.size(); ++i) {
      next[i] = wanted == "%" ? matched[i] || next[i - 1]
                              : matched[i - 1] && (wanted == "_" || wanted == text[i - 1]);
    }
    matched = next;
  }
  return matched.back();
}

bool matches_quickly(const Characters& pattern, const Characters& text) {
  WorkBudget budget;
  return like_matches(compile_like(joined(pattern), "").value(), joined(text), budget);
}

Characters some_of(const Characters& alphabet, std::size_t most) {
  const std::size_t count = *rc::gen::resize(100, rc::gen::inRange<std::size_t>(0, most + 1));
  return *rc::gen::container<Characters>(count, rc::gen::elementOf(alphabet));
}

RC_GTEST_PROP(Like, AgreesWithANaiveMatcherOnShortTexts, ()) {
  for (int i = 0; i < 20; ++i) {
    const Characters pattern = some_of({"%", "%", "_", "_", "a", "ä", "€", "😀"}, 6);
    const Characters text = some_of({"a", "a", "ä", "ö", "€", "😀"}, 12);
    RC_ASSERT(matches_quickly(pattern, text) == matches_naively(pattern, text));
  }
}

// Most candidates fail late in such a text, so the search changes to its other algorithm.
RC_GTEST_PROP(Like, AgreesWithANaiveMatcherOnRepetitiveTexts, ()) {
  const std::string usual = *rc::gen::element<std::string>("a", "ä", "€");
  Characters pattern = some_of({usual, usual, "_"}, 240 / usual.size());
  Characters text(pattern.size() + 200, usual);
  pattern.insert(pattern.begin(), {"%", usual});
  pattern.emplace_back("b");
  for (const std::string& wanted : some_of({"_", "%", "b", "ö"}, 3)) pattern.push_back(wanted);
  pattern.emplace_back("%");
  text[text.size() - *rc::gen::inRange<std::size_t>(1, 100)] =
      *rc::gen::elementOf(Characters{usual, "😀"});
  for (const std::string& more : some_of({usual, "b", "b", "ö", "😀"}, 8)) text.push_back(more);
  RC_ASSERT(matches_quickly(pattern, text) == matches_naively(pattern, text));
}

TEST(Like, WorkIsLinearInTheTextWhateverThePattern) {
  const std::string text(100'000, 'a');
  std::string alternating;
  while (alternating.size() < 250) alternating += "a_";
  for (const std::string& pattern :
       {"%" + alternating + "b%", "%" + alternating + "b", "%" + std::string(250, 'a') + "ba%",
        "%" + std::string(250, '_') + "b%", std::string("%aaba%")}) {
    WorkBudget budget;
    EXPECT_FALSE(like_matches(compile_like(pattern, "").value(), text, budget)) << pattern;
    EXPECT_LT(budget.spent(), 10 * text.size()) << pattern;
  }
}

TEST(Like, StopsWhenTheBudgetIsExceeded) {
  WorkBudget budget(10'000);
  EXPECT_FALSE(
      like_matches(compile_like("%a_a_b%", "").value(), std::string(100'000, 'a') + "b", budget));
  EXPECT_TRUE(budget.exceeded());
  EXPECT_LT(budget.spent(), 11'000u);
}

}  // namespace
}  // namespace leveret::config::rule::like_test
