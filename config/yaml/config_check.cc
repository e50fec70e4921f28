#include "config/yaml/config_check.h"

#include <cstddef>
#include <utility>

#include "config/yaml/yaml_loader.h"

namespace leveret::config {
namespace {

// It is long enough for a cluster's secret, and valid in a name or a URL.
constexpr std::string_view kPlaceholderPrefix = "placeholder-for-";
constexpr std::size_t kErrorsShownMax = 100;

thread_local ConfigCheck* running_check = nullptr;

std::string place_of_error(const std::string& error) {
  return error.substr(0, error.find(": "));
}

}  // namespace

ConfigCheck::ConfigCheck(bool without_secrets) : without_secrets_(without_secrets) {
  running_check = this;
}

ConfigCheck::~ConfigCheck() {
  running_check = nullptr;
}

bool ConfigCheck::attempt(const std::function<void()>& read) {
  try {
    read();
    return true;
  } catch (const ConfigError& error) {
    if (running_check == nullptr || !running_check->is_recording_) throw;
    running_check->record(error.what());
    return false;
  }
}

void ConfigCheck::record(const std::string& error) {
  const std::string place = place_of_error(error);
  if (!places_.insert(place).second || places_.size() > kErrorsShownMax) return;
  const auto cause = placeholder_errors_.find(place);
  if (!errors_.empty()) errors_ += '\n';
  errors_ += cause == placeholder_errors_.end() ? error : cause->second;
}

void ConfigCheck::without_recording(const std::function<void()>& read) {
  if (running_check == nullptr) return read();
  struct Restore {
    bool was_recording;
    ~Restore() { running_check->is_recording_ = was_recording; }
  } const restore{std::exchange(running_check->is_recording_, false)};
  read();
}

bool ConfigCheck::has_errors() {
  return running_check != nullptr && !running_check->places_.empty();
}

void ConfigCheck::throw_errors() {
  if (!has_errors()) return;
  const std::size_t count = std::exchange(running_check->places_, {}).size();
  std::string text = std::exchange(running_check->errors_, {});
  if (count > kErrorsShownMax) text += "\nand " + std::to_string(count - kErrorsShownMax) + " more";
  throw ConfigError(text);
}

std::optional<std::string> ConfigCheck::placeholder(const std::string& name,
                                                    const std::string& error) {
  if (running_check == nullptr || !running_check->without_secrets_) return std::nullopt;
  running_check->missing_.insert(name);
  if (!error.empty()) running_check->placeholder_errors_.emplace(place_of_error(error), error);
  return std::string(kPlaceholderPrefix) + name;
}

bool ConfigCheck::is_placeholder(std::string_view text) {
  return running_check != nullptr && running_check->without_secrets_ &&
         text.starts_with(kPlaceholderPrefix);
}

}  // namespace leveret::config
