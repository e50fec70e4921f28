#pragma once

namespace leveret::server {

// The abbreviated commit that this program was built from. It ends in "-modified" if tracked files
// had been changed, and is empty if the commit is not known. commit.cmake writes the definition.
const char* build_commit();

}  // namespace leveret::server
