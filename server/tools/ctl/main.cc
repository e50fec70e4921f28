#include "server/tools/ctl/commands.h"

int main(int argc, char** argv) {
  return leveret::ctl::run_command_line(argv[0], {argv + 1, argv + argc});
}
