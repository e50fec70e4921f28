#pragma once

namespace leveret::program {

// The program `leveret`: reads the command line, does what it says, and returns the exit code. It
// is not in main.cc, so that it is compiled in a batch that has parsed its headers already.
int run_program(int argc, char** argv);

}  // namespace leveret::program
