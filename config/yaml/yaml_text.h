#pragma once

#include <string>

#include "config/yaml/yaml_tree.h"

// The bytes of a configuration file as text.
namespace leveret::config {

struct YamlText {
  std::string text;  // UTF-8 without a byte order mark; lines end with \n or \r\n
  // Where it ends, as a person and as yaml-cpp count.
  YamlPlace end;
  int characters = 0;
};

// Its first bytes, a few more than kYamlBytesMax at most. Throws ConfigError.
std::string read_text_file(const std::string& path);

// UTF-8, and UTF-16 with a byte order mark, as Windows' editors save it. Lone carriage returns
// become line ends. Throws ConfigError for other encodings, control characters, and more than
// kYamlBytesMax.
YamlText decode_yaml(const std::string& bytes, const std::string& name);

// JSON escapes a character beyond U+FFFF as two surrogates, which YAML refuses. In a text that
// begins with { they become the one escape that YAML has for it.
std::string with_yaml_escapes(const std::string& text);

}  // namespace leveret::config
