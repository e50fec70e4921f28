#pragma once

#include <string>

#include "config/cluster_settings.h"
#include "server/ha/replication/identity.h"

// How the data directory of a warm standby becomes that of a single broker. The directory must be
// locked. The functions throw std::runtime_error.

namespace leveret::server {

// Records which broker the standby follows, so that promote_standby() can look for it.
void remember_source(const std::string& data_dir, const config::PeerAddress& source);
// Records which machine has answered at that address, so that a restart wants the same one.
void remember_source_identity(const std::string& data_dir, const config::PeerAddress& source,
                              const replication::Identity& identity);
// Returns an empty value if there is no record for that address.
replication::Identity recall_source_identity(const std::string& data_dir,
                                             const config::PeerAddress& source);

// Must be called before a single broker starts. It leaves a broker's own directory unchanged, and
// refuses that of a cluster node. Without `forced`, it also refuses a standby that has never
// synchronised, whose source still runs, or whose files were changed. A refused standby can follow
// again. `file_digest`: see config::identity_of().
void promote_standby(const std::string& data_dir, bool forced, const std::string& file_digest);

// Whether the directory was promoted with this very file, which may be older than the configuration
// that the source had applied.
bool was_promoted_with(const std::string& data_dir, const std::string& file_digest);
// The broker has applied its own file. It throws nothing.
void forget_promotion(const std::string& data_dir);

// Throws if the directory belongs to a node of a cluster.
void refuse_cluster_node(const std::string& data_dir);

}  // namespace leveret::server
