#pragma once

#include <string>

#include "config/yaml/yaml_tree.h"

// The bytes of a configuration file as text.
namespace leveret::config {

struct YamlText {
  std::string text;  // UTF-8 without a byte order mark; lines end with \n or \r\n
  // The position of the end of the text, in the lines and columns that yaml-cpp counts.
  YamlPlace end;
  int characters = 0;
};

// Reads a file, but stops shortly after kYamlBytesMax bytes. Throws ConfigError.
std::string read_text_file(const std::string& path);

// Decodes UTF-8, or UTF-16 with a byte order mark as Windows editors save it. Lone carriage returns
// become line ends. Throws ConfigError for other encodings, for control characters, and for more
// than kYamlBytesMax bytes.
YamlText decode_yaml(const std::string& bytes, const std::string& name);

// JSON escapes a character beyond U+FFFF as two surrogates, which YAML refuses. If the text begins
// with {, this replaces each such pair with YAML's own escape.
std::string with_yaml_escapes(const std::string& text);

}  // namespace leveret::config
