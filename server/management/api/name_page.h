#pragma once

#include <optional>
#include <vector>

#include "server/management/api/lists.h"

namespace leveret::server {

// One page of a list whose order and filter depend only on names. The page is selected before any
// object is asked for its state, so its cost does not grow with the number of objects.
struct NamePage {
  ListSize size;
  std::vector<ObjectName> names;
};

// Returns the requested page of the objects that the user may see, in the vhost of the path or in
// all vhosts. The result is empty if no page is requested, or if the page depends on more than
// names.
std::optional<NamePage> page_of_names(Call& call, ObjectKind kind);

}  // namespace leveret::server
