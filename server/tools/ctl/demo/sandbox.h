#pragma once

#include <string>

#include "server/tools/ctl/invocation.h"

namespace leveret::ctl::demo {

// The vhost of a demo, and the user that its clients log in as. Both have the tag `leveret-demo`,
// and this class changes or deletes no vhost or user without that tag. All functions throw Failure.
class Sandbox {
 public:
  // `call` must outlive this object.
  explicit Sandbox(const Invocation& call);

  // Fails if the vhost or the user belongs to somebody else, or to a demo that is still running.
  void check_available() const;
  // Creates the vhost with the shop. Every administrator and the user of --user get access to it.
  void create() const;
  // Returns false if there was nothing to delete.
  bool remove() const;

  const std::string vhost;
  const std::string user;
  const std::string password;  // random, and never printed

 private:
  enum class Owner { kNobody, kDemo, kOther };

  Owner owner_of(const std::string& path) const;
  void grant_access(const std::string& name) const;

  const Invocation& call_;
  const std::string vhost_path_, user_path_;
};

}  // namespace leveret::ctl::demo
