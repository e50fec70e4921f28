#include "server/roles/node_configuration.h"

#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

#include "config/yaml/input_files.h"
#include "server/runtime/net/inherited_listeners.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/logging.h"
#include "server/runtime/process/restart.h"

namespace leveret::server {
namespace {

// Marks the TLS files among the inputs of the configuration, which a restart passes on.
constexpr std::string_view kTlsInput = "tls ";
// A restart does not read the files again, so it passes on when they were read.
constexpr const char* kReadAtInput = "time read";

Credentials first_credentials(const config::Configuration& configuration, const Clock& clock) {
  TlsFiles inherited;
  for (const auto& [key, contents] : configuration.inputs) {
    if (key.starts_with(kTlsInput)) inherited[key.substr(kTlsInput.size())] = contents;
  }
  const TlsFallback fallback(std::move(inherited));
  return {configuration.settings, clock};
}

}  // namespace

NodeConfiguration::NodeConfiguration(config::Configuration configuration,
                                     ConfigurationSource source, const Clock& clock)
    : source_(std::move(source)),
      initial_settings_(configuration.settings),
      credentials_(first_credentials(configuration, clock)),
      current_(std::move(configuration)),
      preferred_(initial_settings_.cluster->preferred) {
  if (const auto read_at = current_.inputs.extract(kReadAtInput)) {
    current_.as_read.time_ms = std::stoll(read_at.mapped());
    // The consent was for the start, not for every later change of leader.
    current_.allows_loss = false;
  }
}

config::Configuration NodeConfiguration::current() const {
  const Lock lock(mutex_);
  return current_;
}

NodeConfiguration::Summary NodeConfiguration::summary() const {
  const Lock lock(mutex_);
  Summary result{{}, preferred_};
  result.digests.reserve(current_.digests.size());
  for (const auto& [key, value] : current_.digests) result.digests.push_back({key, value});
  return result;
}

TlsFiles NodeConfiguration::tls_files() const {
  TlsFiles files;
  for (const auto& context : {credentials_.amqp, credentials_.management, credentials_.metrics}) {
    if (context) files.insert(context->files().begin(), context->files().end());
  }
  return files;
}

void NodeConfiguration::accept(config::Configuration fresh) {
  std::string preferred = fresh.settings.cluster ? fresh.settings.cluster->preferred : "";
  // A broker that starts later must use the values that the node is running with.
  fresh.settings.data_dir = initial_settings_.data_dir;
  const auto given = std::exchange(fresh.settings.cluster, initial_settings_.cluster);
  if (given) fresh.settings.cluster->handover_limit_bytes = given->handover_limit_bytes;
  fresh.settings.durability = initial_settings_.durability;
  const Lock lock(mutex_);
  current_ = std::move(fresh);
  preferred_ = std::move(preferred);
}

std::string NodeConfiguration::restart_process(const std::vector<std::string>& arguments,
                                               const std::vector<int>& listeners) const {
  Lock lock(mutex_);
  config::InputFiles files = current_.inputs;
  files[kReadAtInput] = std::to_string(current_.as_read.time_ms);
  lock.unlock();
  for (const auto& [path, contents] : tls_files()) files[std::string(kTlsInput) + path] = contents;
  const int inputs = config::store_inputs(files);
  const int error = errno;
  if (inputs < 0) {
    log_of(LogArea::kCluster)
        .warn("the configuration cannot be kept for the restart, and is read from {} again: {}",
              source_.file, std::generic_category().message(error));
  }
  flush_log();
  return execute_anew(arguments,
                      {{config::kInputsVariable, {inputs}}, {kListenersVariable, listeners}});
}

}  // namespace leveret::server
