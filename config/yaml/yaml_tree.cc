#include "config/yaml/yaml_tree.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <sstream>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include "config/yaml/config_check.h"
#include "config/yaml/yaml_hints.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_scalar.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/assert.h"

namespace leveret::config {

namespace {

constexpr std::string_view kMergeKey = "<<";

YamlPlace place_of(const YAML::Mark& mark) {
  // yaml-cpp's null mark is -1.
  return mark.line < 0 ? YamlPlace{} : YamlPlace{mark.line + 1, mark.column + 1, nullptr};
}

std::string_view line_at(std::string_view text, int line) {
  for (; line > 1; --line) {
    const std::size_t end = text.find('\n');
    if (end == text.npos) return {};
    text.remove_prefix(end + 1);
  }
  return text.substr(0, text.find('\n'));
}

bool is_plain_tag(const std::string& tag) {
  constexpr std::string_view kCore = "tag:yaml.org,2002:";
  if (tag == "?" || tag.empty()) return true;
  if (!tag.starts_with(kCore)) return false;
  const std::string_view type = std::string_view(tag).substr(kCore.size());
  return type == "int" || type == "float" || type == "bool";
}

// Builds the tree from the parser's events; throws out of the parser at the first that is refused.
class TreeBuilder : public YAML::EventHandler {
 public:
  TreeBuilder(const std::string& name, std::vector<std::string>* notices)
      : name_(name), notices_(notices) {}

  YamlNode take_root() { return std::move(root_); }
  bool has_aliases() const { return has_aliases_; }
  bool has_merges() const { return has_merges_; }

  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (anchor != 0) fail(mark, "an anchor without a value; put text that begins with & in quotes");
    YamlNode node;
    node.place = place_of(mark);
    add(std::move(node), 0);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (awaits_key()) fail(mark, "an alias is used as a key; expected text");
    const auto target = anchors_.find(anchor);
    if (target == anchors_.end()) fail(mark, "refers to the value that contains it");
    if (stack_.size() + static_cast<std::size_t>(target->second.height) > kYamlDepthMax) {
      fail(mark, "nested too deeply; expected at most 64 levels");
    }
    has_aliases_ = true;
    // add() counts one of them.
    nodes_ += target->second.nodes - 1;
    YamlNode node;
    node.place = place_of(mark);
    node.anchor = -static_cast<std::int32_t>(anchor);
    add(std::move(node), target->second.height);
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    const bool text = tag == "!" || tag == "tag:yaml.org,2002:str";
    if (!text && !is_plain_tag(tag)) refuse_tag(mark);
    if (anchor != 0 && awaits_key()) {
      fail(mark, "an anchor precedes a key; expected it after the ':' of the key above");
    }
    if (value.find('\0') != std::string::npos) fail(mark, "contains a zero byte; expected text");
    const std::string_view look_alike = find_look_alike(value);
    if (!look_alike.empty()) check_look_alike(mark, value, look_alike, !text);
    if (notices_ != nullptr && has_ambiguous_point(value)) {
      notices_->push_back(place_text(name_, place_of(mark)) + "the point in " + value +
                          " is a decimal point; did you mean " + without_comma(value) + "?");
    }
    // Long texts count for more, or aliases could repeat them until no memory is left.
    constexpr std::size_t kTextOfNode = 128;
    nodes_ += value.size() / kTextOfNode;
    YamlNode node;
    node.kind = YamlNode::Kind::kScalar;
    node.place = place_of(mark);
    node.plain = !text;
    node.text = value;
    node.anchor = static_cast<std::int32_t>(anchor);
    if (anchor != 0) anchors_[anchor] = {1 + value.size() / kTextOfNode, 0};
    add(std::move(node), 0);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    open(mark, tag == "tag:yaml.org,2002:seq" ? "" : tag, anchor, YamlNode::Kind::kSequence);
  }
  void OnSequenceEnd() override { close(); }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    open(mark, tag == "tag:yaml.org,2002:map" ? "" : tag, anchor, YamlNode::Kind::kMap);
  }
  void OnMapEnd() override { close(); }

 private:
  // A sequence or map whose end has not been seen.
  struct Open {
    YamlNode node;
    std::optional<std::pair<std::string, YamlPlace>> key;  // waits for its value
    std::unordered_map<std::string, YamlPlace> keys;
    std::size_t nodes_before = 0;
    int height = 1;  // levels, this one counted
    bool key_is_plain = false;
    std::vector<std::size_t> split_numbers;  // indexes of entries; see continues_number()
  };
  // What an alias to it stands for, counted with all that aliases in it stand for.
  struct Anchored {
    std::size_t nodes = 0;
    int height = 0;
  };

  [[noreturn]] void fail(YamlPlace place, const std::string& message) const {
    throw ConfigError(place_text(name_, place) + message);
  }
  [[noreturn]] void fail(const YAML::Mark& mark, const std::string& message) const {
    fail(place_of(mark), message);
  }
  // The tag is not told: it may be a password that begins with an exclamation mark.
  [[noreturn]] void refuse_tag(const YAML::Mark& mark) const {
    fail(mark, "unknown tag; put text that begins with ! in quotes");
  }

  // In keys and around values they are slips; elsewhere they may be meant.
  void check_look_alike(const YAML::Mark& mark, const std::string& value,
                        std::string_view look_alike, bool plain) const {
    const std::string what(look_alike);
    if (plain && awaits_key()) fail(mark, "a key has " + what + " in it; expected a plain one");
    if (plain && in_curly_quotes(value)) {
      fail(mark, "is in curly quotes; expected straight ones, \" or '");
    }
    if (notices_ == nullptr) return;
    notices_->push_back(place_text(name_, place_of(mark)) + "the value has " + what +
                        " in it, which is kept");
  }

  void open(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
            YamlNode::Kind kind) {
    if (tag != "?" && tag != "!" && !tag.empty()) refuse_tag(mark);
    if (stack_.size() == kYamlDepthMax) {
      fail(mark, "nested too deeply; expected at most 64 levels");
    }
    if (awaits_key()) fail(mark, "a list or mapping is used as a key; expected text");
    Open level;
    level.node.kind = kind;
    level.node.place = place_of(mark);
    level.node.anchor = static_cast<std::int32_t>(anchor);
    level.nodes_before = nodes_;
    stack_.push_back(std::move(level));
  }

  void close() {
    LEVERET_ASSERT(!stack_.empty());
    Open level = std::move(stack_.back());
    stack_.pop_back();
    for (const std::size_t index : level.split_numbers)
      ConfigCheck::attempt([&] { refuse_split_number(level.node.entries[index]); });
    if (level.node.anchor != 0) {
      anchors_[static_cast<YAML::anchor_t>(level.node.anchor)] = {nodes_ - level.nodes_before + 1,
                                                                  level.height};
    }
    add(std::move(level.node), level.height);
  }

  // YAML reads {a: 100,000} as a: 100, followed by the key 000 without a value.
  static bool continues_number(const Open& level, const YamlNode& value) {
    if (value.kind != YamlNode::Kind::kNull || value.anchor != 0 || !level.key_is_plain ||
        level.node.entries.empty())
      return false;
    const auto& [key, place] = *level.key;
    const YamlNode& before = level.node.entries.back().value;
    const auto is_numeric = [](const std::string& text) {
      return text[0] >= '0' && text[0] <= '9';
    };
    const bool is_adjacent = place.column == before.place.column + std::ssize(before.text) + 1;
    return before.plain && is_numeric(before.text) && is_numeric(key) &&
           place.line == before.place.line && (is_adjacent || key.starts_with("00"));
  }

  [[noreturn]] void refuse_split_number(const YamlEntry& entry) const {
    const bool is_secret = entry.key.ends_with("assword") || entry.key.ends_with("ecret");
    const std::string number = is_secret ? "" : without_comma(entry.value.text);
    fail(entry.value.place, entry.key + ": inside braces, a comma ends the value; " +
                                (number.empty() ? "remove it, or put the value in quotes"
                                                : "did you mean " + number + "?"));
  }

  bool awaits_key() const {
    return !stack_.empty() && stack_.back().node.kind == YamlNode::Kind::kMap && !stack_.back().key;
  }

  void add(YamlNode node, int height) {
    if (++nodes_ > kYamlNodesMax) fail(node.place, "too many values; expected at most 4,000,000");
    if (stack_.empty()) {
      root_ = std::move(node);
      return;
    }
    Open& level = stack_.back();
    level.height = std::max(level.height, height + 1);
    if (level.node.kind == YamlNode::Kind::kSequence) {
      level.node.items.push_back(std::move(node));
    } else if (level.key && continues_number(level, node)) {
      level.node.entries.back().value.text += "," + level.key->first;
      const std::size_t index = level.node.entries.size() - 1;
      if (level.split_numbers.empty() || level.split_numbers.back() != index)
        level.split_numbers.push_back(index);
      level.keys.erase(level.key->first);
      level.key.reset();
    } else if (level.key) {
      // Nothing is nowhere; its key is what one looks for.
      if (node.kind == YamlNode::Kind::kNull && node.anchor == 0) node.place = level.key->second;
      level.node.entries.push_back(
          {std::move(level.key->first), level.key->second, std::move(node)});
      level.key.reset();
    } else {
      add_key(level, std::move(node));
    }
  }

  void add_key(Open& level, YamlNode node) {
    if (node.kind != YamlNode::Kind::kScalar) fail(node.place, "empty key; expected text");
    level.key_is_plain = node.plain;
    has_merges_ |= node.plain && node.text == kMergeKey;
    const auto [first, is_new] = level.keys.try_emplace(node.text, node.place);
    if (!is_new) {
      fail(node.place, "duplicate key '" + node.text + "'; the first is at line " +
                           std::to_string(first->second.line));
    }
    level.key.emplace(std::move(node.text), node.place);
  }

  const std::string& name_;
  std::vector<std::string>* const notices_;
  std::vector<Open> stack_;
  std::unordered_map<YAML::anchor_t, Anchored> anchors_;
  YamlNode root_;
  std::size_t nodes_ = 0;
  bool has_aliases_ = false;
  bool has_merges_ = false;
};

// Puts copies of the anchored values in place of aliases. In the order of the document, so that
// what is copied has its own aliases replaced.
void replace_aliases(YamlNode* node, std::unordered_map<std::int32_t, const YamlNode*>* anchors) {
  if (node->anchor < 0) {
    *node = *anchors->at(-node->anchor);
    node->anchor = 0;
    return;
  }
  for (YamlNode& item : node->items) replace_aliases(&item, anchors);
  for (YamlEntry& entry : node->entries) replace_aliases(&entry.value, anchors);
  // Nodes stay where they are until all aliases are replaced.
  if (node->anchor > 0) anchors->emplace(node->anchor, node);
}

// Replaces the entry << by the entries of the mapping, or list of mappings, that is its value. What
// the mapping has itself counts, then the first of several.
void merge_mappings(YamlNode* node, const std::string& name) {
  for (YamlNode& item : node->items) merge_mappings(&item, name);
  for (YamlEntry& entry : node->entries) merge_mappings(&entry.value, name);
  const auto merge = std::find_if(node->entries.begin(), node->entries.end(),
                                  [](const YamlEntry& entry) { return entry.key == kMergeKey; });
  if (merge == node->entries.end()) return;
  std::vector<YamlNode> sources;
  if (merge->value.kind == YamlNode::Kind::kSequence) {
    sources = std::move(merge->value.items);
  } else {
    sources.push_back(std::move(merge->value));
  }
  const YamlPlace place = merge->place;
  node->entries.erase(merge);
  std::unordered_set<std::string> keys;
  for (const YamlEntry& entry : node->entries) keys.insert(entry.key);
  for (YamlNode& source : sources) {
    if (source.kind != YamlNode::Kind::kMap) {
      throw ConfigError(place_text(name, place) +
                        "<< merges something other than mappings; expected an alias to a mapping, "
                        "or a list of them");
    }
    for (YamlEntry& entry : source.entries) {
      if (!keys.insert(entry.key).second) continue;
      entry.merged = true;
      node->entries.push_back(std::move(entry));
    }
  }
}

}  // namespace

std::string place_text(const std::string& name, YamlPlace place) {
  return (place.file == nullptr ? name : *place.file) + ":" + std::to_string(place.line) + ":" +
         std::to_string(place.column) + ": ";
}

YamlNode parse_yaml(const std::string& bytes, const std::string& name,
                    std::vector<std::string>* notices) {
  const YamlText source = decode_yaml(bytes, name);
  try {
    std::istringstream input(with_yaml_escapes(source.text));
    YAML::Parser parser(input);
    TreeBuilder builder(name, notices);
    if (!parser.HandleNextDocument(builder)) return {};
    TreeBuilder second(name, nullptr);
    if (parser.HandleNextDocument(second)) {
      throw ConfigError(place_text(name, second.take_root().place) +
                        "a second document begins; expected one: put all keys into the first, and "
                        "no --- between them");
    }
    YamlNode root = builder.take_root();
    if (builder.has_aliases()) {
      std::unordered_map<std::int32_t, const YamlNode*> anchors;
      replace_aliases(&root, &anchors);
    }
    if (builder.has_merges()) merge_mappings(&root, name);
    return root;
  } catch (const YAML::Exception& error) {
    // yaml-cpp loses the column at the end of its input.
    const bool at_end = error.mark.pos >= source.characters;
    const YamlPlace place = at_end ? source.end : place_of(error.mark);
    // After `key:` and a non-breaking space it is the next line that makes no sense.
    const std::string_view before = line_at(source.text, std::max(place.line - 1, 1));
    const bool glued = before.find(":\xC2\xA0") != std::string_view::npos;
    const std::string cure =
        yaml_error_hint(error.msg, glued ? before : line_at(source.text, place.line));
    throw ConfigError(place_text(name, place) + "not valid YAML: " + error.msg +
                      (cure.empty() ? "" : "; " + cure));
  }
}

}  // namespace leveret::config
