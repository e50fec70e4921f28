#include "server/tools/ctl/rabbitmqadmin/rabbitmqadmin.h"

#include <cstdio>
#include <exception>

#include "server/tools/ctl/rabbitmqadmin/syntaxes.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {

int run_rabbitmqadmin(const std::vector<std::string>& arguments) {
  try {
    if (is_admin_v2(arguments)) {
      run_admin_v2(arguments);
    } else {
      run_admin_v1(arguments);
    }
    return std::fflush(stdout) == 0 ? 0 : 1;
  } catch (const std::exception& error) {
    print_err("*** {}\n", error.what());
    return 1;
  }
}

}  // namespace leveret::ctl
