#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/definition_reader.h"
#include "server/core/control/listing.h"
#include "server/management/api/definitions/shapes.h"

namespace leveret::server {

// What a file of definitions would do to a broker, object by object. It only adds and replaces.
// The objects are read as those of a definitions file in the configuration are.
class Import final : private config::DefinitionReader {
 public:
  // The most JSON values that one object may hold, at any depth.
  static constexpr std::size_t kValuesMax = 10'000;

  enum class Outcome : std::uint8_t {
    kNew,
    kChanged,
    kSame,
    kConflict,  // the broker has it otherwise, and that stays
    kRefused,   // the broker cannot have it
  };
  static constexpr std::array kOutcomes{"new", "changed", "same", "conflict", "refused"};
  struct Item {
    std::string object;  // "queue 'jobs' in vhost '/'"
    Outcome outcome = Outcome::kNew;
    std::string remark = {};
    // What is to be declared.
    std::variant<std::monostate, QueueDeclaration, ExchangeDeclaration, BindingChange> request = {};
  };
  struct Objects {
    std::map<config::CatalogKey, config::QueueDefinition> queues;  // by vhost and name
    std::map<config::CatalogKey, config::ExchangeDefinition> exchanges;
  };
  // The broker that imports, and who asks for it.
  struct Context {
    config::Catalog declared;  // by the configuration file
    std::string file;          // the name of that file
    std::string hashing;       // the algorithm for passwords in clear text
    // Gets all permissions in a new vhost, unless the import names others. Empty: nobody.
    std::string user;
    // Reads a parameter as a PUT request does. Throws std::invalid_argument.
    std::function<config::ParameterDefinition(const config::Catalog&, const config::CatalogKey&,
                                              const JsonFields&)>
        read_parameter;
    bool has_default_queue_type = false;  // of the whole broker
  };

  // `vhost`: all goes there, and what belongs to no vhost is left out. Throws
  // std::invalid_argument if a section is no list of objects.
  Import(const JsonFields& json, std::optional<std::string> vhost, Context context);
  Import(const Import&) = delete;
  Import& operator=(const Import&) = delete;

  // Returns `catalog` with the users, vhosts, permissions, policies and parameters of the file.
  // Throws std::invalid_argument if no part of the file may be imported: because no administrator
  // would have a password afterwards, or because a topic permission cannot be read.
  config::Catalog add_to(const config::Catalog& catalog);
  // The queues and exchanges that the file defines or binds. plan() needs only these.
  std::vector<ObjectName> object_names() const;
  // Adds the items for queues, exchanges and bindings. REQUIRES: add_to() has returned.
  void plan(Objects there);
  // After plan(): the items of these bindings need not be declared.
  void note_existing(const std::vector<ListedBinding>& bindings);

  std::vector<Item> items;

 private:
  // One object of the file.
  struct Entry {
    Item& item;
    const JsonFields& json;    // as it is in the file
    std::string_view section;  // where it belongs; see config::RabbitmqItems::adopt()
    config::YamlValue value;   // in the form that the readers take
    bool names_password = false;
  };
  using Take = std::function<void(const Entry&)>;

  // Makes an item for each object of a section, and has take() fill it in or throw.
  void each(const std::string& section, const std::string& kind, const Take& take);
  void read_one(const std::string& section, const JsonFields& json, Item& item, const Take& take);
  void note(config::RabbitmqItems::Loss loss, const std::string& text);
  template <typename Definition>
  void put(Item& item, config::Keyed<Definition> config::Catalog::*kind, const Definition& wanted);

  void add_vhost(const Entry& entry);
  void add_user(const Entry& entry);
  void add_permission(const Entry& entry);
  void add_topic_permissions();
  void add_policy(const Entry& entry);
  void add_parameter(const Entry& entry);
  void plan_queue(const Entry& entry);
  void plan_exchange(const Entry& entry);
  void plan_bindings();
  void redirect_to_mqtt_session(config::BindingDefinition& binding) const;

  const config::VhostDefinition* find_vhost(const std::string& name) const override;
  bool has_user(const std::string& name) const override;
  bool has_queue(const std::string& vhost, const std::string& name) const override;
  const config::ExchangeDefinition* find_exchange(const std::string& vhost,
                                                  const std::string& name) const override;

  std::map<std::string, std::vector<JsonFields>> sections_;
  const std::optional<std::string> vhost_;
  const Context context_;
  config::RabbitmqItems format_;
  config::Catalog catalog_;  // with what has been read so far
  Objects there_;            // likewise
};

}  // namespace leveret::server
