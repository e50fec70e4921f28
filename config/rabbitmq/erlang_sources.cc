#include "config/rabbitmq/erlang_sources.h"

#include <cstdlib>
#include <filesystem>

#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/yaml/yaml_text.h"

namespace leveret::config {
namespace {

ErlangSource read_erlang_file(std::string path) {
  if (!path.ends_with(".config")) path += ".config";
  std::error_code ignored;
  std::optional<std::string> text;
  if (std::filesystem::is_regular_file(path, ignored)) text = read_text_file(path);
  return {path, true, settings_of_erlang_file(text.value_or("")), text};
}

}  // namespace

ErlangSource read_old_format_file(const std::string& main_file) {
  if (!main_file.ends_with(".conf")) return {};
  return read_erlang_file(main_file.substr(0, main_file.rfind('.')));
}

std::vector<ErlangSource> read_erlang_sources(const std::string& main_file) {
  std::string advanced = std::filesystem::path(main_file).parent_path() / "advanced";
  const char* named = std::getenv("RABBITMQ_ADVANCED_CONFIG_FILE");
  if (named != nullptr && *named != '\0') advanced = named;
  std::vector<ErlangSource> sources{read_old_format_file(main_file), read_erlang_file(advanced)};
  sources.back().is_named = named != nullptr && *named != '\0';
  for (const char* name : {"RABBITMQ_SERVER_ERL_ARGS", "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS",
                           "RABBITMQ_SERVER_START_ARGS"}) {
    if (const char* value = std::getenv(name))
      sources.push_back({name, false, settings_of_erlang_arguments(value)});
  }
  return sources;
}

std::optional<ErlangDefinitions> find_erlang_definitions(const std::string& main_file) {
  if (main_file.empty() || (std::filesystem::path(main_file).filename() != "rabbitmq.conf" &&
                            main_file != named_rabbitmq_conf()))
    return std::nullopt;
  std::optional<ErlangDefinitions> found;
  for (const ErlangSource& source : read_erlang_sources(main_file)) {
    for (const ErlangSetting& setting : source.settings) {
      if (!setting.definitions_path.empty()) found = {source.name, setting.definitions_path};
    }
  }
  return found;
}

}  // namespace leveret::config
