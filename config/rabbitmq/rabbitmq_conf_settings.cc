#include "config/rabbitmq/rabbitmq_conf_settings.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <glob.h>
#include <optional>
#include <utility>

#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_scalar.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

std::string_view trim_setting(std::string_view text) {
  constexpr std::string_view kSpaces = " \t\r";
  const std::size_t begin = text.find_first_not_of(kSpaces);
  if (begin == text.npos) return {};
  return text.substr(begin, text.find_last_not_of(kSpaces) - begin + 1);
}

bool is_key(std::string_view text) {
  constexpr std::string_view kCharacters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-$/";
  return !text.empty() && text.find_first_not_of(kCharacters) == text.npos;
}

// Returns a value without its trailing comment. Single quotes protect a # and spaces. Returns
// nothing if text follows the closing quote, because dropping that text could shorten a password.
std::optional<std::string_view> value_of(std::string_view text) {
  text = trim_setting(text);
  if (text.starts_with('\'')) {
    const std::size_t end = text.find('\'', 1);
    if (end != text.npos) {
      const std::string_view behind = trim_setting(text.substr(end + 1));
      if (!behind.empty() && !behind.starts_with('#')) return std::nullopt;
      return text.substr(1, end - 1);
    }
  }
  return trim_setting(text.substr(0, text.find('#')));
}

// Splits one line into key and value. Returns nothing if the line is not a setting.
std::optional<ConfSetting> split_setting(std::string_view line, int number,
                                         const std::string* file) {
  const std::size_t equals = line.find('=');
  if (equals == line.npos) return std::nullopt;
  const std::string_view key = trim_setting(line.substr(0, equals));
  if (!is_key(key)) return std::nullopt;
  const std::optional<std::string_view> value = value_of(line.substr(equals + 1));
  if (!value) return std::nullopt;
  const auto place = [&](std::string_view part) {
    return YamlPlace{number, part.empty() ? 1 : static_cast<int>(part.data() - line.data()) + 1,
                     file};
  };
  return ConfSetting{std::string(key), std::string(*value), place(key), place(*value)};
}

// Calls use(line, number) for each line that is neither empty nor a comment, until it returns
// false.
template <typename Use>
void each_line(std::string_view text, Use use) {
  for (int number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    const std::string_view words = trim_setting(line);
    if (!words.empty() && !words.starts_with('#') && !use(line, number)) return;
  }
}

void add_drop_ins(const std::filesystem::path& directory, std::set<std::string>* files) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    if (entry.path().extension() == ".conf") files->insert(entry.path());
  }
  if (error && error != std::errc::no_such_file_or_directory &&
      error != std::errc::not_a_directory) {
    throw ConfigError(directory.string() + ": cannot be read: " + error.message() +
                      ". It may hold settings; make it readable for the broker's user.");
  }
}

void add_matching_files(const char* pattern, std::set<std::string>* files) {
  glob_t found{};
  if (glob(pattern, 0, nullptr, &found) == 0)
    files->insert(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  globfree(&found);
}

}  // namespace

bool is_rabbitmq_conf(const std::string& text, const std::string& name) {
  bool result = name.ends_with(".conf");
  each_line(text, [&](std::string_view line, int number) {
    const auto setting = split_setting(line, number, nullptr);
    // In YAML, a line such as `a: b = c` has its colon first.
    result = setting && (result || !setting->value.empty());
    return false;
  });
  return result;
}

std::string named_rabbitmq_conf() {
  const char* named = std::getenv("RABBITMQ_CONFIG_FILE");
  if (named == nullptr || *named == '\0') return "";
  const std::string path = named;
  return path.ends_with(".conf") ? path : path + ".conf";
}

std::set<std::string> rabbitmq_drop_ins(const std::string& name) {
  const std::filesystem::path path(name);
  const bool is_named = !name.empty() && name == named_rabbitmq_conf();
  std::set<std::string> files;
  if (path.filename() != "rabbitmq.conf" && !is_named) return files;
  const char* others = std::getenv("RABBITMQ_CONFIG_FILES");
  if (others != nullptr && *others != '\0') {
    std::error_code ignored;
    if (std::filesystem::is_directory(others, ignored)) {
      add_drop_ins(others, &files);
    } else {
      add_matching_files(others, &files);
    }
    if (!files.empty()) return files;
  }
  add_drop_ins(path.parent_path() / "conf.d", &files);
  // RabbitMQ reads this directory wherever its main file is.
  if (is_named) add_drop_ins("/etc/rabbitmq/conf.d", &files);
  return files;
}

ConfSettings::ConfSettings(const std::string& text, const std::string& name,
                           std::deque<std::string>* files, std::vector<std::string>* notices)
    : name_(name), files_(files), notices_(notices) {
  std::vector<ConfSetting> all;
  const auto read = [&](const std::string& lines, const std::string* file) {
    // A value between two ''' has several lines. LDAP queries are written so.
    constexpr std::string_view kLongQuote = "'''";
    bool is_in_value = false;
    each_line(lines, [&](std::string_view line, int number) {
      if (is_in_value) {
        is_in_value = trim_setting(line) != kLongQuote;
        std::string& value = all.back().value;
        if (is_in_value) value.append(value.empty() ? "" : "\n").append(trim_setting(line));
        return true;
      }
      is_in_value = trim_setting(split_at(line, '=').second) == kLongQuote;
      auto setting =
          split_setting(is_in_value ? line.substr(0, line.find('=') + 1) : line, number, file);
      if (!setting) {
        throw ConfigError(place_text(name, {number, 1, file}) +
                          "not a setting of rabbitmq.conf; expected KEY = VALUE or KEY = 'VALUE'");
      }
      positions_[setting->key] = all.size();
      all.push_back(*std::move(setting));
      return true;
    });
    if (is_in_value) fail(all.back(), "has a value that does not end. Add a line with '''.");
  };
  read(text, nullptr);
  const std::set<std::string> drop_ins = rabbitmq_drop_ins(name);
  for (const std::string& file : drop_ins)
    read(decode_yaml(read_text_file(file), file).text, &files->emplace_back(file));
  if (!drop_ins.empty()) variables_.emplace_back("RABBITMQ_CONFIG_FILES");
  for (std::size_t i = 0; i < all.size(); ++i) {
    std::size_t& position = positions_[all[i].key];
    if (position != i) continue;
    position = settings_.size();
    settings_.push_back(std::move(all[i]));
  }
  expanded_.resize(settings_.size());
  for (ConfSetting& setting : settings_) {
    expand(&setting, 0);
    if (setting.value.starts_with("encrypted:")) {
      fail(setting,
           "has an encrypted value, which Leveret cannot decrypt. Put the plain value in an "
           "environment variable and write $(NAME).");
    }
  }
}

void ConfSettings::expand(ConfSetting* setting, int depth) {
  constexpr int kDepthMax = 16;
  constexpr std::size_t kValueMax = 65536;
  const auto position = static_cast<std::size_t>(setting - settings_.data());
  if (expanded_[position]) return;
  if (depth > kDepthMax)
    fail(*setting, "refers to itself, or through more than 16 other keys. Write the value out.");
  std::string result;
  std::string_view rest = setting->value;
  while (true) {
    const std::size_t open = rest.find("$(");
    const std::size_t close = rest.find(')', open);
    if (close == rest.npos) break;
    result += rest.substr(0, open);
    result += replacement(
        setting, std::string(trim_setting(rest.substr(open + 2, close - open - 2))), depth);
    if (result.size() > kValueMax) fail(*setting, "expands to more than 64 KiB. Shorten it.");
    rest.remove_prefix(close + 1);
  }
  result += rest;
  setting->value = std::move(result);
  expanded_[position] = true;
}

// $(other.key), $(VARIABLE) or $(<file). Text from a variable or a file is not expanded again.
std::string ConfSettings::replacement(ConfSetting* setting, const std::string& reference,
                                      int depth) {
  if (const auto other = positions_.find(reference); other != positions_.end()) {
    ConfSetting& source = settings_[other->second];
    expand(&source, depth + 1);
    setting->secret |= source.secret;
    return source.value;
  }
  setting->secret = true;
  if (reference.starts_with('<')) {
    const std::string path(trim_setting(std::string_view(reference).substr(1)));
    std::string error;
    std::string text = read_secret_file(path, name_, &error);
    if (text.empty()) fail(*setting, "cannot get its value from '" + path + "': " + error + ".");
    return text;
  }
  // Anything else may be part of a password, so the message does not show it.
  if (!is_key(reference))
    fail(*setting, "contains $(...) without a variable name. Write $(NAME), or remove it.");
  const char* value = variable(reference);
  if (value == nullptr) {
    if (const auto placeholder = ConfigCheck::placeholder(reference)) return *placeholder;
    fail(*setting, "uses the environment variable '" + reference +
                       "', which is not set. Set the variable, or write the value in the file.");
  }
  return value;
}

const char* ConfSettings::variable(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  if (value != nullptr && !has_word(variables_, name)) variables_.push_back(name);
  return value;
}

const ConfSetting* ConfSettings::take(std::string_view key) {
  const auto at = positions_.find(key);
  if (at == positions_.end()) return nullptr;
  settings_[at->second].taken = true;
  return &settings_[at->second];
}

const ConfSetting* ConfSettings::take_last(Words keys) {
  const ConfSetting* last = nullptr;
  for (const std::string_view key : keys) {
    const ConfSetting* setting = take(key);
    if (setting != nullptr && (last == nullptr || setting > last)) last = setting;
  }
  return last;
}

ConfSettings::List ConfSettings::take_all(std::string_view prefix) {
  List found;
  for (ConfSetting& setting : settings_) {
    if (!setting.key.starts_with(prefix)) continue;
    setting.taken = true;
    found.push_back(&setting);
  }
  return found;
}

ConfSettings::List ConfSettings::take_numbered(std::string_view prefix) {
  List found = take_all(prefix);
  const auto rank = [prefix](const ConfSetting* setting) {
    const std::string_view rest = std::string_view(setting->key).substr(prefix.size());
    return std::pair(whole_number<std::size_t>(split_at(rest, '.').first).value_or(SIZE_MAX), rest);
  };
  std::sort(found.begin(), found.end(),
            [&rank](const ConfSetting* a, const ConfSetting* b) { return rank(a) < rank(b); });
  return found;
}

const ConfSetting* ConfSettings::peek(std::string_view prefix) const {
  const auto at = std::find_if(settings_.begin(), settings_.end(),
                               [prefix](const auto& it) { return it.key.starts_with(prefix); });
  return at == settings_.end() ? nullptr : &*at;
}

ConfSettings::List ConfSettings::rest() const {
  List found;
  for (const ConfSetting& setting : settings_) {
    if (!setting.taken) found.push_back(&setting);
  }
  return found;
}

bool ConfSettings::boolean(const ConfSetting& setting) const {
  const std::optional<bool> value = parse_boolean(setting.value);
  if (!value) fail(setting, "has a value that is not understood. Use true or false.");
  return *value;
}

std::size_t ConfSettings::choice(const ConfSetting& setting, Words words) const {
  const auto* at = std::find(words.begin(), words.end(), setting.value);
  if (at != words.end()) return static_cast<std::size_t>(at - words.begin());
  std::string all;
  for (const std::string_view word : words) all.append(all.empty() ? "" : ", ").append(word);
  fail(setting, "has a value that Leveret does not support. Supported values: " + all + ".");
}

void ConfSettings::fail(const ConfSetting& setting, const std::string& message) const {
  throw ConfigError(place_text(name_, setting.key_place) + "'" + setting.key + "' " + message);
}

void ConfSettings::note(const ConfSetting& setting, const std::string& message) {
  notices_->push_back(place_text(name_, setting.key_place) + "'" + setting.key + "' " + message);
}

YamlNode conf_scalar(std::string_view text, YamlPlace place) {
  YamlNode result;
  result.kind = YamlNode::Kind::kScalar;
  result.place = place;
  result.text = text;
  return result;
}

YamlNode conf_scalar(const ConfSetting& setting) {
  YamlNode result = conf_scalar(setting.value, setting.value_place);
  result.secret = setting.secret;
  return result;
}

YamlNode& conf_child(YamlNode* node, std::string_view key, YamlPlace place) {
  node->kind = YamlNode::Kind::kMap;
  for (YamlEntry& entry : node->entries) {
    if (entry.key == key) return entry.value;
  }
  YamlNode value;
  value.place = place;
  return node->entries.emplace_back(YamlEntry{std::string(key), place, std::move(value)}).value;
}

YamlNode& conf_node(YamlNode* root, std::string_view path, YamlPlace place) {
  for (const std::string& key : split_words(path, ".")) root = &conf_child(root, key, place);
  return *root;
}

void conf_set(YamlNode* root, std::string_view path, YamlNode value) {
  YamlNode& node = conf_node(root, path, value.place);
  node = std::move(value);
}

void conf_copy(YamlNode* root, std::string_view path, const ConfSetting* setting) {
  if (setting != nullptr) conf_set(root, path, conf_scalar(*setting));
}

void conf_append(YamlNode* root, std::string_view path, YamlNode item) {
  YamlNode& list = conf_node(root, path, item.place);
  list.kind = YamlNode::Kind::kSequence;
  list.items.push_back(std::move(item));
}

}  // namespace leveret::config
