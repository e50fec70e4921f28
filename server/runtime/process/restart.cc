#include "server/runtime/process/restart.h"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <unistd.h>

namespace leveret::server {

std::string execute_anew(std::vector<std::string> arguments, const InheritedDescriptor& inherited) {
  constexpr const char* kSelf = "/proc/self/exe";
  // Libraries open some descriptors without the flag, listening sockets among them.
  if (::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
    for (int descriptor = STDERR_FILENO + 1, end = ::getdtablesize(); descriptor < end;
         ++descriptor)
      ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  }
  std::vector<char*> words;
  words.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) words.push_back(argument.data());
  words.push_back(nullptr);
  const std::string prefix = inherited.variable + "=";
  std::string setting = prefix + std::to_string(inherited.descriptor);
  std::vector<char*> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!std::string_view(*entry).starts_with(prefix)) environment.push_back(*entry);
  }
  if (inherited.descriptor >= 0 && ::fcntl(inherited.descriptor, F_SETFD, 0) == 0)
    environment.push_back(setting.data());
  environment.push_back(nullptr);
  // By its path the process keeps its name. A program that an upgrade has replaced has none, and
  // goes on as it is until somebody restarts it.
  std::error_code ignored;
  ::execve(std::filesystem::read_symlink(kSelf, ignored).c_str(), words.data(), environment.data());
  ::execve(kSelf, words.data(), environment.data());
  return std::generic_category().message(errno);
}

}  // namespace leveret::server
