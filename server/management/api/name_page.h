#pragma once

#include <optional>
#include <vector>

#include "server/management/api/lists.h"

namespace leveret::server {

// One page of a list whose order and filter depend on names alone. It is cut before any object is
// asked for its state, so that it does not cost more in a large broker than in a small one.
struct NamePage {
  ListSize size;
  std::vector<ObjectName> names;
};

// Of the objects that the user sees, in the vhost of the path or in all. Empty: the request asks
// for no page, or for one that depends on more than names.
std::optional<NamePage> page_of_names(Call& call, ObjectKind kind);

}  // namespace leveret::server
