#pragma once

#include <gtest/gtest.h>
#include <initializer_list>
#include <string>

#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_tree.h"

// Texts that are no configuration, and what the loader says of each.
namespace leveret::config::test {

inline std::string error_of(const std::string& text) {
  try {
    load_yaml(text, "f");
    return "loaded";
  } catch (const ConfigError& error) {
    return error.what();
  }
}

struct Case {
  std::string text;
  std::string error;
};

inline void expect_errors(std::initializer_list<Case> cases) {
  for (const Case& c : cases) EXPECT_EQ(error_of(c.text), c.error) << c.text;
}

// A text that is refused, and the words of the message that say what to write.
struct Cure {
  std::string text;
  std::string cure;
};

inline void expect_cures(std::initializer_list<Cure> cases) {
  for (const Cure& c : cases) {
    const std::string error = error_of(c.text);
    EXPECT_NE(error.find(c.cure), std::string::npos) << c.text << "\n  " << error;
    EXPECT_TRUE(error.starts_with("f:")) << error;
  }
}

inline std::string repeat(const std::string& text, int count) {
  std::string result;
  for (int i = 0; i < count; ++i) result += text;
  return result;
}

}  // namespace leveret::config::test
