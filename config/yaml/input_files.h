#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

// Records what loading a configuration reads from the disk, so that a process that executes itself
// again can load the same configuration, whatever has happened to the files since.

namespace leveret::config {

// Contents by a key that names the file. They include passwords and the cluster's secret.
using InputFiles = std::map<std::string, std::string>;

// A key is a word for the kind of input, a space, and a path.
inline std::string text_input_key(const std::string& path) {
  return "text " + path;
}
inline std::string list_input_key(const std::string& path) {
  return "list " + path;
}
std::set<std::string> paths_of(const InputFiles& files);

// While this exists, remember_input() on the same thread uses and extends `files`. Inside another
// recorder, it has no effect.
class InputRecorder {
 public:
  explicit InputRecorder(InputFiles* files);
  ~InputRecorder();
  InputRecorder(const InputRecorder&) = delete;
  InputRecorder& operator=(const InputRecorder&) = delete;

 private:
  InputFiles* const outer_;
};

// Returns the recorded contents for `key`. If there are none, calls read() and records its result.
std::string remember_input(const std::string& key, const std::function<std::string()>& read);
// The paths that the recorder of this thread has so far.
std::set<std::string> recorded_paths();

// The environment variable that has the descriptor of store_inputs() in the next run.
inline constexpr const char* kInputsVariable = "LEVERET_INHERITED_CONFIG_FD";

// Copies the files into a sealed anonymous memory file. Returns its descriptor, or -1 with errno.
int store_inputs(const InputFiles& files);
// Returns what the previous run of this process has stored, and closes the descriptor. Empty in a
// first run, and on every call after the first. Any thread.
InputFiles take_inherited_inputs();

}  // namespace leveret::config
