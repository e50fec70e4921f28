#include <cstdio>
#include <exception>
#include <sysexits.h>

#include "server/tools/ctl/commands.h"

int main(int argc, char** argv) {
  try {
    return leveret::ctl::run_command_line(argv[0], {argv + 1, argv + argc});
  } catch (const std::exception& error) {
    // The commands report their own errors, so this one came from the report itself.
    std::fprintf(stderr, "Error:\n%s\n", error.what());
    return EX_SOFTWARE;
  }
}
