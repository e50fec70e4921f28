#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace leveret::config {

// While this exists, the loader on the same thread continues after an error, and at the end throws
// one ConfigError with a line for each error. It is for checks only: with `without_secrets`, the
// loaded configuration can have placeholders for passwords, and no broker may run with it.
class ConfigCheck {
 public:
  explicit ConfigCheck(bool without_secrets);
  ~ConfigCheck();
  ConfigCheck(const ConfigCheck&) = delete;
  ConfigCheck& operator=(const ConfigCheck&) = delete;

  // The missing variables and files that got a placeholder.
  const std::set<std::string>& missing() const { return missing_; }

  // Calls read(). During a check, records its ConfigError and returns false. Otherwise the error
  // passes through.
  static bool attempt(const std::function<void()>& read);
  // Calls read() so that its first error passes through, also during a check.
  static void without_recording(const std::function<void()>& read);
  static bool has_errors();
  // Throws the recorded errors, if there are any.
  static void throw_errors();

  // During a check without secrets, returns a text to use for a missing variable or file. If the
  // loader then refuses the value at the place of `error`, it reports `error` instead.
  static std::optional<std::string> placeholder(const std::string& name,
                                                const std::string& error = "");
  static bool is_placeholder(std::string_view text);

 private:
  void record(const std::string& error);

  const bool without_secrets_;
  bool is_recording_ = true;
  std::string errors_;
  std::set<std::string> places_;  // of the errors; a second error at a place follows from the first
  std::map<std::string, std::string> placeholder_errors_;  // by place
  std::set<std::string> missing_;
};

}  // namespace leveret::config
