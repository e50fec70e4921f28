#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/api/shapes.h"
#include "server/vhosts/listing.h"

namespace leveret::server {

// What a file of definitions would do to a broker, object by object. It only adds and replaces.
class Import {
 public:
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
    std::vector<ListedBinding> bindings;
  };

  // `vhost`: all goes there, and what belongs to no vhost is left out. Throws
  // std::invalid_argument if a section is no list of objects.
  Import(const JsonFields& json, std::optional<std::string> vhost);

  // `declared`: by the file of that name. `hashing`: for passwords in clear.
  void add_to(config::Catalog& catalog, const config::Catalog& declared, const std::string& file,
              std::string_view hashing);
  // `catalog`: the result of add_to().
  void plan(const config::Catalog& catalog, Objects there);

  std::vector<Item> items;

 private:
  // Makes an item for each of a section, and has take(item, json, vhost) fill it in or throw.
  using Take = std::function<void(Item&, const JsonFields&, const std::string&)>;
  void each(const char* section, const std::string& kind, const config::Catalog* vhosts,
            const Take& take);
  void plan_bindings(const config::Catalog& catalog, const Objects& there);

  std::map<std::string, std::vector<JsonFields>> sections_;
  const std::optional<std::string> vhost_;
};

}  // namespace leveret::server
