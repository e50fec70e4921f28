#pragma once

#include <string>

namespace leveret::config {

// The shared secret of a RabbitMQ cluster.
struct ErlangCookie {
  // Why it cannot protect a cluster, with advice. Empty if it can. It never shows the value.
  std::string problem() const;
  // The value for ClusterSettings::secret. Nodes of all releases must derive the same one.
  std::string derive_secret(const std::string& cluster_name) const;

  std::string source;  // the variable or file; empty: there is no cookie
  std::string value;
  std::string read_error = {};
};

// Looks at -setcookie, the variables and ~/.erlang.cookie, in that order. A container also has the
// home directory of RabbitMQ's image. Does not throw.
ErlangCookie find_erlang_cookie(bool in_container);

}  // namespace leveret::config
