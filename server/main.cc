#include "server/program.h"

int main(int argc, char** argv) {
  return leveret::program::run_program(argc, argv);
}
