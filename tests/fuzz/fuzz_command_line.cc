// The arguments of leveretctl, and the configuration file of rabbitmqadmin. No command is run.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <sys/mman.h>
#include <unistd.h>
#include <vector>

#include "protocol/base/assert.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/invocation.h"
#include "server/tools/ctl/rabbitmqadmin/options.h"
#include "server/tools/ctl/rabbitmqadmin/syntaxes.h"
#include "server/tools/ctl/terminal.h"

namespace fuzz_command_line {

extern "C" int leveret_fuzz_command_line(const std::uint8_t* data, std::size_t size) {
  using namespace leveret::ctl;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto accept_refusal = [](const auto& parse) {
    try {
      parse();
    } catch (const Failure& failure) {
      LEVERET_ASSERT(failure.code != 0);
    }
  };
  const std::vector<std::string> arguments = leveret::split_words(text, "\n");
  accept_refusal([&] { Invocation(arguments).timeout(); });
  is_admin_v2(arguments);
  accept_refusal([&] { parse_json_object(text, "--filter", ""); });
  LEVERET_ASSERT(display_width(truncate_text(printable(text), 20)) <= 20);

  static const int kFile = ::memfd_create("rabbitmqadmin.conf", 0);
  LEVERET_ASSERT(::ftruncate(kFile, 0) == 0 && ::pwrite(kFile, data, size, 0) == std::ssize(text));
  accept_refusal([] {
    AdminOptions({"--config", "/proc/self/fd/" + std::to_string(kFile)}).broker();
  });
  return 0;
}

}  // namespace fuzz_command_line
