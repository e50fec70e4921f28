#include "server/runtime/process/shared_library.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <stdexcept>
#include <utility>

namespace leveret::server {

SharedLibrary::SharedLibrary(std::initializer_list<const char*> files, std::string failure,
                             std::string advice)
    : failure_(std::move(failure)), advice_(std::move(advice)) {
  for (const char* file : files) {
    file_ = file;
    handle_ = ::dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (handle_ != nullptr) return;
  }
  refuse(::dlerror());
}

void SharedLibrary::refuse(std::string_view reason) const {
  throw std::runtime_error(fmt::format("{}: {}. {}", failure_, reason, advice_));
}

void* SharedLibrary::address_of(const char* name) const {
  void* address = ::dlsym(handle_, name);
  if (address == nullptr) refuse(fmt::format("{} has no function {}", file_, name));
  return address;
}

}  // namespace leveret::server
