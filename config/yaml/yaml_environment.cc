#include "config/yaml/yaml_environment.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <pwd.h>
#include <string_view>
#include <system_error>
#include <unistd.h>

#include "config/ldap/names.h"
#include "config/yaml/config_check.h"
#include "config/yaml/input_files.h"
#include "config/yaml/yaml_loader.h"
#include "protocol/base/spelling.h"

namespace leveret::config {

namespace {

constexpr std::string_view kOpen = "${";
// In these paths, $HOME is almost certainly meant as a variable, so it gets a notice.
constexpr auto kPathKeys = std::to_array<std::string_view>({"data_dir", "file", "password_file"});

// Returns the length of the POSIX variable name at the start of the text, or 0 if there is none.
std::size_t name_size(std::string_view text) {
  const auto is_letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
  };
  if (text.empty() || !is_letter(text.front())) return 0;
  std::size_t size = 1;
  while (size < text.size() &&
         (is_letter(text[size]) || (text[size] >= '0' && text[size] <= '9'))) {
    ++size;
  }
  return size;
}

class Expander {
 public:
  Expander(const std::string& name, std::vector<std::string>* notices)
      : name_(name), notices_(notices) {}

  void expand(YamlNode* node, std::string_view key = "") {
    if (node->text.find(kOpen) != std::string::npos)
      ConfigCheck::attempt([&] { node->text = expanded(node); });
    // These URLs can contain a password, so a variable often holds all of one.
    if (ConfigCheck::is_placeholder(node->text) && (key.ends_with("uri") || key == "proxy"))
      node->text.insert(0, key == "proxy" ? "http://" : "amqp://");
    for (YamlNode& item : node->items) expand(&item, key);
    for (YamlEntry& entry : node->entries) {
      if (entry.key.find(kOpen) != std::string::npos) {
        note(entry.place, "variables in keys are not replaced");
      }
      check_path(entry);
      expand(&entry.value, entry.key);
    }
  }

 private:
  std::string at(YamlPlace place) const { return place_text(name_, place); }
  void note(YamlPlace place, const std::string& message) {
    notices_->push_back(at(place) + message);
  }

  void check_path(const YamlEntry& entry) {
    const std::string_view text = entry.value.text;
    const std::size_t dollar = text.find('$');
    if (dollar == text.npos) return;
    const std::string variable(text.substr(dollar + 1, name_size(text.substr(dollar + 1))));
    if (variable.empty() || std::none_of(kPathKeys.begin(), kPathKeys.end(),
                                         [&](auto key) { return same_spelling(entry.key, key); })) {
      return;
    }
    note(entry.value.place,
         "$" + variable + " is kept as it is; variables are written ${" + variable + "}");
  }

  std::string expanded(YamlNode* node) {
    std::string result;
    std::string_view rest = node->text;
    for (std::size_t open = rest.find(kOpen); open != rest.npos; open = rest.find(kOpen)) {
      if (open > 0 && rest[open - 1] == '$') {
        result += rest.substr(0, open - 1);
        result += kOpen;
        rest.remove_prefix(open + kOpen.size());
        continue;
      }
      result += rest.substr(0, open);
      rest.remove_prefix(open);
      const std::optional<std::string> value = take_variable(node->place, &rest);
      if (value) {
        result += *value;
        node->secret = true;
      } else {
        result += kOpen;
        rest.remove_prefix(kOpen.size());
      }
    }
    return result + std::string(rest);
  }

  // If *text starts with a variable, removes it from *text and returns its value. Otherwise returns
  // nothing and leaves *text unchanged.
  std::optional<std::string> take_variable(YamlPlace place, std::string_view* text) {
    const std::string_view after = text->substr(kOpen.size());
    const std::size_t size = name_size(after);
    if (size == 0) return std::nullopt;
    const std::string variable(after.substr(0, size));
    const std::string_view tail = after.substr(size);
    const std::size_t close = tail.find('}');
    const bool has_default = tail.starts_with(":-");
    if (close == tail.npos || (close != 0 && !has_default)) {
      note(place, "${" + variable + "... is kept as it is; variables are ${" + variable +
                      "} or ${" + variable + ":-DEFAULT}, and $${ is ${");
      return std::nullopt;
    }
    const std::string_view otherwise = has_default ? tail.substr(2, close - 2) : "";
    if (otherwise.find(kOpen) != otherwise.npos) {
      throw ConfigError(at(place) + "the default of ${" + variable +
                        "} has another variable in it; expected plain text");
    }
    text->remove_prefix(kOpen.size() + size + close + 1);
    const char* value = std::getenv(variable.c_str());
    if (has_default && (value == nullptr || *value == '\0')) return std::string(otherwise);
    if (value == nullptr) {
      std::string error = at(place) + "environment variable '" + variable +
                          "' is not set; expected a value in it, or ${" + variable + ":-DEFAULT}";
      if (find_ldap_variable(variable)) error += "; in an LDAP pattern, write {" + variable + "}";
      if (auto placeholder = ConfigCheck::placeholder(variable, error)) return placeholder;
      throw ConfigError(error);
    }
    return std::string(value);
  }

  const std::string& name_;
  std::vector<std::string>* const notices_;
};

// Returns the home directory of `user`, or of the process's own user if `user` is empty.
std::string home_directory(const std::string& user) {
  const char* home = std::getenv("HOME");
  if (user.empty() && home != nullptr && *home != '\0') return home;
  std::string buffer(16384, '\0');
  passwd entry{};
  passwd* found = nullptr;
  const int error = user.empty()
                        ? getpwuid_r(getuid(), &entry, buffer.data(), buffer.size(), &found)
                        : getpwnam_r(user.c_str(), &entry, buffer.data(), buffer.size(), &found);
  return error != 0 || found == nullptr ? std::string() : std::string(found->pw_dir);
}

}  // namespace

void expand_variables(YamlNode* root, const std::string& name, std::vector<std::string>* notices) {
  Expander(name, notices).expand(root);
}

std::string expand_home(const std::string& path) {
  if (!path.starts_with('~')) return path;
  const std::size_t end = std::min(path.find('/'), path.size());
  const std::string home = home_directory(path.substr(1, end - 1));
  return home.empty() ? home : home + path.substr(end);
}

namespace {

std::string read_secret_from_disk(const std::string& path, const std::string& configuration,
                                  std::string* error) {
  // The limit is above any password, and keeps a wrong path from loading a large file.
  constexpr std::size_t kBytesMax = 4096;
  const std::filesystem::path file = std::filesystem::path(configuration).parent_path() / path;
  std::error_code ignored;
  const std::filesystem::file_status status = std::filesystem::status(file, ignored);
  // Opening a pipe could block forever.
  if (std::filesystem::exists(status) && !std::filesystem::is_regular_file(status)) {
    *error = "it is not a regular file";
    return {};
  }
  errno = 0;
  std::ifstream input(file, std::ios::binary);
  if (!input) {
    *error = std::strerror(errno);
    return {};
  }
  std::string text(kBytesMax + 1, '\0');
  input.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(input.gcount()));
  if (text.size() > kBytesMax) {
    *error = "it has more than " + std::to_string(kBytesMax) + " bytes";
    return {};
  }
  if (text.ends_with('\n')) text.pop_back();
  if (text.ends_with('\r')) text.pop_back();
  // Notepad puts a byte order mark in front, and some shells write UTF-16.
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
  if (text.find('\0') != std::string::npos) {
    *error = "it is not text in UTF-8";
    return {};
  }
  if (text.empty()) *error = "it is empty";
  return text;
}

}  // namespace

std::string read_secret_file(const std::string& path, const std::string& configuration,
                             std::string* error) {
  const auto read = [&] { return read_secret_from_disk(path, configuration, error); };
  const auto file = std::filesystem::path(configuration).parent_path() / path;
  const std::string text = remember_input("secret " + file.string(), read);
  if (auto placeholder = text.empty() ? ConfigCheck::placeholder(path) : std::nullopt) {
    error->clear();
    return *placeholder;
  }
  // A recorded failure does not include its reason, so the file is read again to get one.
  return text.empty() ? read() : text;
}

}  // namespace leveret::config
