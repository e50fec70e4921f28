#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

// A YAML document as a tree that knows where each of its parts stands. Made from yaml-cpp's events
// and not from its nodes, which forget the style of scalars and let a key stand twice.
namespace leveret::config {

struct YamlPlace {
  int line = 1;
  int column = 1;
  const std::string* file = nullptr;  // null: the one that is being read; see include_definitions()
};

struct YamlEntry;

struct YamlNode {
  enum class Kind { kNull, kScalar, kSequence, kMap };

  Kind kind = Kind::kNull;
  YamlPlace place;
  bool plain = false;    // a scalar without quotes or !!str: may be a number
  bool secret = false;   // holds text from outside the file: messages must not show it
  bool foreign = false;  // an item of RabbitMQ's definitions: if it is refused, the rest holds
  // While parse_yaml works: the anchor that stands here, or minus the one that is repeated here.
  std::int32_t anchor = 0;
  std::string text;  // of a scalar
  std::vector<YamlNode> items;
  std::vector<YamlEntry> entries;  // in the order of the document, no key twice
};

struct YamlEntry {
  std::string key;
  YamlPlace place;
  YamlNode value;
  bool merged = false;  // came with <<, and gives way to an entry of the mapping itself
};

inline constexpr std::size_t kYamlBytesMax = 16777216;
// Deeper than any real configuration: arguments of a binding stand at depth 4.
inline constexpr std::size_t kYamlDepthMax = 64;
// 100,000 bindings need 1.2 million nodes; a node takes about 150 bytes.
// What aliases repeat counts each time, and long texts count for several.
inline constexpr std::size_t kYamlNodesMax = 4000000;

// "NAME:LINE:COLUMN: ", the beginning of every message.
std::string place_text(const std::string& name, YamlPlace place);

// One document, with aliases and << merges replaced by what they stand for; kNull for an empty one.
// `bytes` are UTF-8, or UTF-16 with a byte order mark. `name` stands for the file in messages.
// *notices, if given, gets a line for each value with characters that look like others. Throws
// ConfigError for what is not YAML, with the cure where it is known.
YamlNode parse_yaml(const std::string& bytes, const std::string& name,
                    std::vector<std::string>* notices = nullptr);

}  // namespace leveret::config
