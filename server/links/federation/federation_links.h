#pragma once

#include "server/links/federation/federation.h"

namespace leveret::server {

class FederationLinks final : public Federation {
 public:
  std::vector<FederationLinkStatus> list() override { return {}; }
  bool restart(const std::string&, const std::string&) override { return false; }
};

}  // namespace leveret::server
