#include "server/tools/ctl/files.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sys/stat.h>
#include <vector>

#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_text.h"
#include "config/yaml/yaml_tree.h"
#include "protocol/base/spelling.h"
#include "server/core/durability/data_directory.h"
#include "server/runtime/net/local_socket.h"
#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {
namespace {

// Reads only data_dir. Loading the whole file may need secrets that only the broker can read.
std::string configured_data_directory() {
  const char* named = std::getenv("LEVERET_CONFIG_FILE");
  std::string file = named == nullptr ? "/etc/leveret/leveret.yaml" : named;
  // `cmake --install` puts it there.
  if (std::error_code ignored; named == nullptr && !std::filesystem::exists(file, ignored))
    file = "/usr/local/etc/leveret/leveret.yaml";
  try {
    std::vector<std::string> notices;
    for (const config::YamlEntry& entry :
         config::parse_yaml(config::read_text_file(file), file, &notices).entries) {
      if (same_spelling(entry.key, "data_dir")) return entry.value.text;
    }
    return "";
  } catch (const config::ConfigError&) {
    return "";
  }
}

}  // namespace

std::string find_data_directory() {
  std::string usual = server::default_data_directory();
  // These are the places that docker/entrypoint.sh knows.
  for (const std::string& place : std::vector<std::string>{
           configured_data_directory(), usual, "/var/lib/leveret", "/var/lib/leveret/leveret",
           "/var/lib/rabbitmq", "/var/lib/rabbitmq/leveret", "/var/lib/rabbitmq/mnesia/leveret",
           "/bitnami/leveret", "/bitnami/rabbitmq/leveret", "/bitnami/rabbitmq/mnesia/leveret",
           "/opt/bitnami/rabbitmq/.rabbitmq/mnesia/leveret"}) {
    if (!place.empty() && server::may_have_control_file(place)) return place;
  }
  return usual;
}

std::string read_file(const std::string& path) {
  if (path == "-") return {std::istreambuf_iterator<char>(std::cin), {}};
  std::ifstream file(path);
  if (!file) throw Failure(EX_DATAERR, "cannot read " + path);
  return {std::istreambuf_iterator<char>(file), {}};
}

void write_private_file(const std::string& path, std::string_view text) {
  ::umask(S_IRWXG | S_IRWXO);
  if (!(std::ofstream(path) << text).flush()) throw Failure(EX_DATAERR, "cannot write " + path);
}

}  // namespace leveret::ctl
