#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "config/model/catalog.h"
#include "config/model/definitions.h"
#include "config/model/pattern.h"

namespace leveret::config {

enum class Access : std::uint8_t { kConfigure, kWrite, kRead };

// Lets a map keyed by strings be asked with a view, without a copy.
struct NameHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view name) const {
    return std::hash<std::string_view>{}(name);
  }
};
template <typename T>
using NameMap = std::unordered_map<std::string, T, NameHash, std::equal_to<>>;

// What one user may do in one vhost, whoever says so.
class Rights {
 public:
  Rights();
  virtual ~Rights() = default;

  // `kind`: "queue" or "exchange". The default exchange is checked under the name amq.default.
  virtual bool allows_resource(Access access, std::string_view kind,
                               std::string_view name) const = 0;
  // For a topic exchange. REQUIRES: access is kWrite or kRead.
  virtual bool allows_topic(Access access, std::string_view exchange,
                            std::string_view routing_key) const = 0;
  // False: allows_topic() is always true.
  virtual bool has_topic_permissions() const { return true; }
  // The rights of an MQTT client, whose id replaces {client_id} in topic permissions. Null: they
  // are the same as these.
  virtual std::shared_ptr<const Rights> for_client(std::string_view /*client_id*/) const {
    return nullptr;
  }
  // Of this object alone, and never 0: what was found out with it can be told from what another one
  // says, even if that lies where this one was.
  std::uint64_t version() const { return version_; }

 private:
  const std::uint64_t version_;
};

// Replaces {username} and {vhost} in a pattern by the literal names in `permission`.
std::string expand_names(std::string pattern, const PermissionDefinition& permission);

// The rights of one of the broker's own users. Immutable: shared by its sessions on every loop.
class VhostAccess final : public Rights {
 public:
  // Only the topic permissions of that user and vhost are taken. A pattern that does not compile
  // allows nothing (yaml_loader refuses it earlier).
  VhostAccess(const PermissionDefinition& permission,
              const std::vector<TopicPermissionDefinition>& topic_permissions);

  bool allows(Access access, std::string_view name) const;
  bool allows_resource(Access access, std::string_view /*kind*/,
                       std::string_view name) const override {
    return allows(access, name);
  }
  // True where no entry exists for the exchange. {username} and {vhost} in the patterns stand for
  // the literal name: a dot in a user name is a dot.
  bool allows_topic(Access access, std::string_view exchange,
                    std::string_view routing_key) const override;
  bool has_topic_permissions() const override;
  std::shared_ptr<const Rights> for_client(std::string_view client_id) const override;

 private:
  struct TopicPatterns {
    Pattern write;
    Pattern read;
  };

  Pattern configure_;
  Pattern write_;
  Pattern read_;
  NameMap<TopicPatterns> topics_;  // by exchange
  // The entries that name {client_id}. Their other variables are expanded.
  std::vector<TopicPermissionDefinition> per_client_;
};

// All users with their permissions. Immutable once built; each change builds a new one.
class AccessTable {
 public:
  // What has not changed is shared with `before`. If `catalog` is a changed copy of the catalog
  // that `before` was built from, this takes time in proportion to the changes.
  explicit AccessTable(const Catalog& catalog, const AccessTable* before = nullptr);
  explicit AccessTable(const Definitions& definitions, const AccessTable* before = nullptr)
      : AccessTable(catalog_of(definitions), before) {}

  // Null: no such user. Valid as long as this table.
  const UserDefinition* find_user(std::string_view name) const;
  // Null: the user has no permission entry for the vhost.
  std::shared_ptr<const VhostAccess> find(std::string_view user, std::string_view vhost) const;
  // Whether some user's password is hashed with PBKDF2.
  bool has_slow_hashes() const { return slow_hashes_ > 0; }

 private:
  Catalog catalog_;
  SharedMap<CatalogKey, std::shared_ptr<const VhostAccess>> access_;  // by vhost and user
  std::size_t slow_hashes_ = 0;
};

}  // namespace leveret::config
