#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/core/auth/ldap/directory.h"

namespace leveret::server {

// Answers the questions about one user in one vhost with RabbitMQ's queries.
class LdapQuerySource final : public AccessSource {
 public:
  // `services` must outlive this object. REQUIRES: the directory's rules use queries.
  LdapQuerySource(std::shared_ptr<LdapDirectory> directory, LdapServices& services,
                  std::shared_ptr<LdapUser> user, const std::string& vhost,
                  const std::string& client_id);

  std::optional<bool> recall(const AccessQuestion& question) const override;
  std::optional<bool> ask(const AccessQuestion& question,
                          const Requester& requester) const override;
  bool decides_topics() const override;

  // As ask(), but for all names and routing keys. The result is
  // kLacksVariable if it depends on them, and kLacksFact if the directory could not be asked.
  config::LdapResult explain(const AccessQuestion& question) const;

 private:
  config::LdapVariables values_for(const AccessQuestion& question, bool has_names = true) const;
  // What has to be read before the question is answered.
  std::set<config::LdapLookup> missing_for(AccessQuestion::Kind kind,
                                           const config::LdapVariables& values,
                                           const config::LdapFacts& facts) const;
  config::LdapResult decide(AccessQuestion::Kind kind, const config::LdapVariables& values) const;

  const std::shared_ptr<LdapDirectory> directory_;
  LdapServices& services_;
  const std::shared_ptr<LdapUser> user_;
  config::LdapVariables values_;
  // Only for recall(), which then needs no lock.
  mutable std::shared_ptr<const LdapProfile> profile_;
};

}  // namespace leveret::server
