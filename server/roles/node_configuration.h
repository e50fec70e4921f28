#pragma once

#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "server/broker.h"
#include "server/ha/cluster/messages.h"

namespace leveret::server {

// The configuration and the TLS files that a cluster node has last accepted. The node needs them
// before it has a broker, and passes them on when it restarts itself.
//
// The loop of the listening ports uses it, except where a function says otherwise.
class NodeConfiguration {
 public:
  // What the consensus needs to know about the configuration file.
  struct Summary {
    std::vector<cluster::Digest> digests;
    std::string preferred;  // cluster.prefer
  };

  // `clock` must outlive this object. Throws std::runtime_error if the TLS files cannot be loaded.
  NodeConfiguration(config::Configuration configuration, ConfigurationSource source,
                    const Clock& clock);

  // Any thread may call these four.
  const config::Settings& initial_settings() const { return initial_settings_; }
  const ConfigurationSource& source() const { return source_; }
  config::Configuration current() const;
  Summary summary() const;

  Credentials& credentials() { return credentials_; }
  TlsFiles tls_files() const;
  // Takes the configuration that a reload applies.
  void accept(config::Configuration fresh);
  // Executes the program again with the accepted file contents, because the files themselves may be
  // invalid or half edited by now. Returns only if that fails, with the reason.
  std::string restart_process(const std::vector<std::string>& arguments,
                              const std::vector<int>& listeners) const;

 private:
  const ConfigurationSource source_;
  const config::Settings initial_settings_;
  Credentials credentials_;
  mutable Mutex mutex_;
  config::Configuration current_ LV_GUARDED_BY(mutex_);
  std::string preferred_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
