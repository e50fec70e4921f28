#include "server/process/restart.h"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <system_error>
#include <unistd.h>

namespace leveret::server {

std::string execute_anew(std::vector<std::string> arguments) {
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
  // By its path the process keeps its name. A program that an upgrade has replaced has none, and
  // goes on as it is until somebody restarts it.
  std::error_code ignored;
  ::execv(std::filesystem::read_symlink(kSelf, ignored).c_str(), words.data());
  ::execv(kSelf, words.data());
  return std::generic_category().message(errno);
}

}  // namespace leveret::server
