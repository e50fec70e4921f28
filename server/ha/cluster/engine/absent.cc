#include "server/ha/cluster/engine.h"

// This file replaces engine.cc in a build without Rust.

namespace leveret::cluster {

const char* why_no_engine() {
  return "this Leveret was built without clusters, which need Rust: build it with "
         "-DLEVERET_CLUSTER=ON, or use the package or the container image";
}

std::unique_ptr<Engine> make_engine(const Engine::Start&, const Members&,
                                    const replication::EntryLog&) {
  throw replication::ReplicaError(why_no_engine());
}

}  // namespace leveret::cluster
