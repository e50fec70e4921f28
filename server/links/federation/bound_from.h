#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "exchange/binding.h"

namespace leveret::server {

// A routing key and the entries of an arguments table.
using LinkBinding = std::pair<std::string, std::string>;
using LinkBindings = std::set<LinkBinding>;

// What an upstream needs to know of an exchange's bindings. Equal ones count once.
LinkBindings distinct_bindings(std::vector<exchange::Binding> bindings, bool of_router);

// One link's entry in the binding argument x-bound-from.
struct BindingHop {
  // Returns the bindings to make on the upstream. It leaves out those that have no hops left, and
  // those that came from that upstream.
  LinkBindings propagate(const LinkBindings& local) const;

  std::string cluster_name, vhost, exchange;  // of this broker; `exchange` ends with the suffix
  std::string upstream_cluster_name, upstream_vhost;
  int max_hops = 1;
};

}  // namespace leveret::server
