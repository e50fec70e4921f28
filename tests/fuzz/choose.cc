#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <dlfcn.h>
#include <string>

namespace {

int (*harness)(const std::uint8_t*, std::size_t) = nullptr;

}  // namespace

// The entry point of fuzz_NAME.cc is leveret_fuzz_NAME.
extern "C" int LLVMFuzzerInitialize(int*, char***) {
  const char* name = std::getenv("LEVERET_FUZZER");
  const std::string symbol = std::string("leveret_fuzz_") + (name != nullptr ? name : "");
  harness = reinterpret_cast<decltype(harness)>(dlsym(RTLD_DEFAULT, symbol.c_str()));
  if (harness != nullptr) return 0;
  std::fputs("Set LEVERET_FUZZER to the NAME of a file tests/fuzz/fuzz_NAME.cc.\n", stderr);
  std::_Exit(2);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return harness(data, size);
}
