#include "config/yaml/input_files.h"

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <iomanip>
#include <sstream>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

namespace leveret::config {
namespace {

constexpr int kInputSeals = F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE;

thread_local InputFiles* recorded_inputs = nullptr;

}  // namespace

std::set<std::string> paths_of(const InputFiles& files) {
  std::set<std::string> paths;
  for (const auto& [key, contents] : files) paths.insert(key.substr(key.find(' ') + 1));
  return paths;
}

InputRecorder::InputRecorder(InputFiles* files) : outer_(recorded_inputs) {
  if (outer_ == nullptr) recorded_inputs = files;
}

InputRecorder::~InputRecorder() {
  recorded_inputs = outer_;
}

std::string remember_input(const std::string& key, const std::function<std::string()>& read) {
  if (recorded_inputs == nullptr) return read();
  if (const auto at = recorded_inputs->find(key); at != recorded_inputs->end()) return at->second;
  return recorded_inputs->emplace(key, read()).first->second;
}

std::set<std::string> recorded_paths() {
  return recorded_inputs == nullptr ? std::set<std::string>() : paths_of(*recorded_inputs);
}

int store_inputs(const InputFiles& files) {
  std::ostringstream text;
  for (const auto& [key, contents] : files) text << std::quoted(key) << std::quoted(contents);
  const std::string bytes = text.str();
  const int descriptor = ::memfd_create("leveret-configuration", MFD_CLOEXEC | MFD_ALLOW_SEALING);
  if (descriptor < 0) return -1;
  if (::write(descriptor, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()) &&
      ::fcntl(descriptor, F_ADD_SEALS, kInputSeals) == 0)
    return descriptor;
  const int error = errno;
  ::close(descriptor);
  errno = error;
  return -1;
}

InputFiles take_inherited_inputs() {
  static std::atomic<bool> is_taken{false};
  const char* number = std::getenv(kInputsVariable);
  if (number == nullptr || is_taken.exchange(true)) return {};
  const auto descriptor = static_cast<int>(std::strtol(number, nullptr, 10));
  // The seals distinguish a descriptor of store_inputs() from one that a stray variable names.
  const int seals = ::fcntl(descriptor, F_GET_SEALS);
  struct stat status {};
  if (seals < 0 || (seals & kInputSeals) != kInputSeals || ::fstat(descriptor, &status) != 0)
    return {};
  std::string bytes(static_cast<std::size_t>(status.st_size), '\0');
  const bool is_complete = ::pread(descriptor, bytes.data(), bytes.size(), 0) == status.st_size;
  ::close(descriptor);
  InputFiles files;
  std::istringstream text(is_complete ? bytes : "");
  for (std::string key, contents; text >> std::quoted(key) >> std::quoted(contents);)
    files[key] = contents;
  return files;
}

}  // namespace leveret::config
