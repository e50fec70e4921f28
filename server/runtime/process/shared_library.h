#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

namespace leveret::server {

// A library that is loaded at run time, and stays for the life of the process. All functions throw
// std::runtime_error with the text "FAILURE: reason. ADVICE".
class SharedLibrary {
 public:
  // Loads the first of `files` that exists.
  SharedLibrary(std::initializer_list<const char*> files, std::string failure, std::string advice);

  template <typename Function>
  void find(const char* name, Function* function) const {
    *function = reinterpret_cast<Function>(address_of(name));
  }
  [[noreturn]] void refuse(std::string_view reason) const;

 private:
  void* address_of(const char* name) const;

  const std::string failure_;
  const std::string advice_;
  std::string file_;
  void* handle_ = nullptr;
};

}  // namespace leveret::server
