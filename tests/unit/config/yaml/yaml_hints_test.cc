#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "config/yaml/yaml_loader.h"
#include "tests/unit/config/yaml/yaml_error_cases.h"

// Accidental changes that editors and people make to a YAML file. The file is still read, or the
// error says how to fix it.
namespace leveret::config::yaml_hints_test {
namespace {

using test::expect_cures;

Configuration load_with_typo(const std::string& text) {
  return load_yaml(text, "f");
}

TEST(YamlHints, TyposGetAHint) {
  const std::string binding = "bindings:\n- source: amq.topic\n  destination: q\n  routing_key: ";
  expect_cures({
      {binding + "*.created", "put text that begins with * in quotes"},
      {binding + "#", "in quotes if it is ~ or begins with #"},
      {binding + "[a-z]+", "continues after it, in quotes"},
      {binding + "@x", "put text that begins with @, % or ` in quotes"},
      {binding + "a: b", "put text with ': ' in it"},
      {binding + "!x", "put text that begins with ! in quotes"},
      {"logging:\n\tlevel: info", "indent with spaces in place of tabs"},
      {"logging:\n  level: info\n\tfile: x", "indent with spaces in place of tabs"},
      {"queues:\n\t- name: a", "indent with spaces in place of tabs"},
      {"policies: [{name: p, pattern: \"^(?!amq\\.).*\"}]", "use single quotes"},
      {"data_dir: 'x", "a quote is not closed"},
      {"loops: 1\n---\nloops: 2", "a second document begins; expected one"},
  });
  // JSON may be indented with tabs.
  EXPECT_EQ(load_with_typo("{\n\t\"loops\": 2\n}").settings.loops, 2);
}

TEST(YamlHints, CurlyQuotesAndInvisibleSpacesAreReported) {
  expect_cures({
      {"data_dir: \xE2\x80\x9C/x\xE2\x80\x9D", "f:1:11: is in curly quotes"},
      {"data_dir: \xE2\x80\x98/x\xE2\x80\x99", "expected straight ones"},
      {"data_dir: \xE2\x80\x9Cx: y\xE2\x80\x9D", "write straight quotes in place of curly ones"},
      {"\xE2\x80\x9Cloops\xE2\x80\x9D: 1", "f:1:1: a key has a curly quote in it"},
      {"logging:\n\xC2\xA0\xC2\xA0level: info", "f:2:1: a key has a non-breaking"},
      {"loops\xC2\xA0: 1", "a key has a non-breaking"},
  });
  EXPECT_EQ(load_with_typo("data_dir: /a\xC2\xA0"
                           "b")
                .notices,
            std::vector<std::string>{
                "f:1:11: the value has a non-breaking or invisible space in it, which is kept"});
  EXPECT_TRUE(load_with_typo("data_dir: /caf\xC3\xA9").notices.empty());
}

TEST(YamlHints, FilesOfEveryEditorAreRead) {
  const std::string text = "# caf\xC3\xA9\r\nloops: 3\r\n";
  EXPECT_EQ(load_with_typo(text).settings.loops, 3);
  EXPECT_EQ(load_with_typo("\xEF\xBB\xBF" + text).settings.loops, 3);
  EXPECT_EQ(load_with_typo("# a comment\rloops: 3\rlogging:\r  level: debug\r").settings.loops, 3);
  for (const bool little : {true, false}) {
    std::string wide = little ? "\xFF\xFE" : "\xFE\xFF";
    for (const char c : std::string("loops: 3\r\ndata_dir: /\xE9\r\n")) {
      wide += little ? std::string{c, '\0'} : std::string{'\0', c};
    }
    const Settings settings = load_with_typo(wide).settings;
    EXPECT_EQ(settings.loops, 3);
    EXPECT_EQ(settings.data_dir, "/\xC3\xA9");
  }
  expect_cures({{"loops: 3\n# caf\xE9", "f:2:6: not UTF-8 but perhaps Latin-1 or Windows-1252"},
                {std::string("l\0o\0", 4), "or UTF-16 with a byte order mark"}});
}

}  // namespace
}  // namespace leveret::config::yaml_hints_test
