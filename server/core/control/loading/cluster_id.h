#pragma once

#include <string>

#include "config/model/catalog.h"

// The global parameter that identifies a broker's data. It also holds the default cluster name,
// beside its value, so that no export copies the name to another broker.

namespace leveret::server {

// Federation tells brokers apart by their cluster names. Host names are neither unique nor, in a
// container, stable, so `with_name` stores a name that has a random part.
config::ParameterDefinition new_cluster_id(bool with_name);
// Empty if the id has no name.
std::string generated_cluster_name(const config::Catalog& catalog);
// Replaces that name, unless `name` is empty. REQUIRES: the catalog has a cluster id.
void replace_generated_name(const std::string& name, config::Catalog* catalog);

// The name by which other brokers know this one, unless set_cluster_name has given it another. It
// is stored, because the queues of links on their upstreams are named after it. Empty: none yet.
std::string stored_federation_name(const config::Catalog& catalog);
// An empty `name` stores a unique one. REQUIRES: the catalog has a cluster id without such a name.
void store_federation_name(const std::string& name, config::Catalog* catalog);

// A single broker that starts on the data of a cluster then keeps this name.
void store_name_of_cluster(const std::string& name, config::Catalog* catalog);
// Empty if the data has never belonged to a cluster.
std::string stored_name_of_cluster(const config::Catalog& catalog);

}  // namespace leveret::server
