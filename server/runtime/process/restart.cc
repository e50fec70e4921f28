#include "server/runtime/process/restart.h"

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>
#include <system_error>
#include <unistd.h>

namespace leveret::server {

std::string execute_anew(std::vector<std::string> arguments,
                         const std::vector<InheritedDescriptors>& inherited) {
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
  std::vector<char*> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) environment.push_back(*entry);
  std::vector<std::string> settings;
  for (const InheritedDescriptors& kept : inherited) {
    const std::string prefix = kept.variable + "=";
    std::erase_if(environment, [&prefix](std::string_view it) { return it.starts_with(prefix); });
    std::string numbers;
    for (const int descriptor : kept.descriptors) {
      if (::fcntl(descriptor, F_SETFD, 0) == 0)
        numbers.append(numbers.empty() ? "" : ",").append(std::to_string(descriptor));
    }
    if (!numbers.empty()) settings.push_back(prefix + numbers);
  }
  for (std::string& setting : settings) environment.push_back(setting.data());
  environment.push_back(nullptr);
  // By its path the process keeps its name. A program that an upgrade has replaced has none, and
  // goes on as it is until somebody restarts it.
  std::error_code ignored;
  ::execve(std::filesystem::read_symlink(kSelf, ignored).c_str(), words.data(), environment.data());
  ::execve(kSelf, words.data(), environment.data());
  return std::generic_category().message(errno);
}

std::int64_t process_age_ms() {
  // In proc(5), starttime is field 22. The name is field 2, and may contain spaces.
  constexpr int kFieldsBetween = 19;
  std::string text;
  std::getline(std::ifstream("/proc/self/stat"), text);
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  for (int i = 0; i < kFieldsBetween; ++i) fields >> text;
  std::int64_t ticks = 0;
  timespec now{};
  if (!(fields >> ticks) || ::clock_gettime(CLOCK_BOOTTIME, &now) != 0) return 0;
  return std::max<std::int64_t>(
      now.tv_sec * 1000 + now.tv_nsec / 1'000'000 - ticks * 1000 / ::sysconf(_SC_CLK_TCK), 0);
}

}  // namespace leveret::server
