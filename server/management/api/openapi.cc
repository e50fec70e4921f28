#include "server/management/api/openapi.h"

#include <map>
#include <string_view>
#include <vector>

#include <boost/algorithm/string/case_conv.hpp>

#include "protocol/base/words.h"
#include "server/management/api/openapi_schema.h"
#include "server/management/ui/files.h"

namespace leveret::server {
namespace openapi {
namespace {

using config::YamlEntry;
using config::YamlNode;

const YamlNode& absent_node() {
  static const YamlNode kAbsent;
  return kAbsent;
}

const YamlNode& child(const YamlNode& mapping, std::string_view key) {
  for (const YamlEntry& entry : mapping.entries) {
    if (entry.key == key) return entry.value;
  }
  return absent_node();
}

YamlNode load_embedded(const std::string& name) {
  return config::parse_yaml(std::string(found(find_ui_file("openapi/" + name)).bytes), name);
}

// Returns "/api/a" and "/api/a/{b}" for the pattern "a/:b?".
std::vector<std::string> paths_of_pattern(std::string_view pattern) {
  std::vector<std::string> paths;
  std::string path = "/api";
  for (const std::string& word : split_words(pattern, "/")) {
    if (word.ends_with('?')) paths.push_back(path);
    path += word.starts_with(':') ? "/{" + split_words(word, ":?").front() + "}" : "/" + word;
  }
  paths.push_back(path);
  return paths;
}

// The key leaves out the names of parameters. Handlers use different names for the same segment,
// and OpenAPI allows only one.
std::string route_key(std::string_view method, std::string_view path) {
  std::string key(method);
  for (const std::string& word : split_words(path, "/"))
    key += word.starts_with('{') ? "/{}" : "/" + word;
  return key;
}

struct Operation {
  std::string path;
  std::string_view group = {};
  const YamlNode* details = &absent_node();
  const Endpoint* endpoint = nullptr;
};

// Returns the operations by path. They point into both arguments.
std::map<std::string, std::vector<Operation>> join_routes(const Endpoints& endpoints,
                                                          const YamlNode& routes) {
  std::map<std::string, Operation> described;
  for (const YamlEntry& group : routes.entries) {
    for (const YamlEntry& route : group.value.entries) {
      const auto [method, path] = split_at(route.key, ' ');
      described[route_key(method, path)] = {std::string(path), group.key, &route.value};
    }
  }
  std::map<std::string, std::vector<Operation>> by_path;
  for (const Endpoint& endpoint : endpoints) {
    for (const std::string& path : paths_of_pattern(endpoint.pattern)) {
      const auto entry = described.find(route_key(endpoint.method, path));
      Operation operation = entry == described.end() ? Operation{path} : entry->second;
      operation.endpoint = &endpoint;
      by_path[operation.path].push_back(operation);
    }
  }
  return by_path;
}

class DocumentWriter {
 public:
  explicit DocumentWriter(JsonWriter& out) : out_(out) {}

  void write(const Endpoints& endpoints) {
    out_.field("openapi", "3.1.0").object("info", [&] {
      out_.field("title", "Leveret HTTP API").field("version", LEVERET_VERSION);
      out_.field("description", child(common_, "description").text);
    });
    out_.field("security", JsonWriter::Raw{R"([{"basic":[]},{"bearer":[]}])"});
    out_.objects("tags", routes_.entries,
                 [&](const YamlEntry& group) { out_.field("name", group.key); });
    out_.object("paths", [&] {
      for (const auto& path : join_routes(endpoints, routes_)) {
        out_.object(path.first, [&] {
          for (const Operation& operation : path.second) write_operation(operation);
        });
      }
    });
    out_.object("components", [&] { write_components(); });
  }

 private:
  void write_components() {
    out_.object("securitySchemes", [&] {
      for (const char* scheme : {"basic", "bearer"})
        out_.object(scheme, [&] { out_.field("type", "http").field("scheme", scheme); });
    });
    out_.object("parameters", [&] {
      for (const YamlEntry& set : child(common_, "query").entries) {
        for (const YamlEntry& it : set.value.entries)
          out_.object(it.key, [&] { write_parameter("query", it.key, it.value); });
      }
    });
    out_.object("schemas", [&] {
      for (const YamlEntry& it : schemas_.entries)
        out_.object(it.key, [&] { write_schema(out_, it.value); });
    });
  }

  void write_operation(const Operation& operation) {
    const YamlNode& details = *operation.details;
    const Role role = operation.endpoint->role;
    const std::string method = boost::to_lower_copy(std::string(operation.endpoint->method));
    std::string id = method;
    for (const std::string& word : split_words(operation.path, "/-.}"))
      id += word.starts_with('{') ? "_by_" + word.substr(1) : "_" + word;

    out_.object(method, [&] {
      out_.field("operationId", id).field("tags", std::vector{operation.group});
      for (const char* key : {"summary", "description"}) {
        if (const std::string& text = child(details, key).text; !text.empty())
          out_.field(key, text);
      }
      out_.field("x-required-tag", required_tag(role));
      if (role == Role::kAnyone) out_.field("security", kEmptyArray);
      out_.array("parameters", [&] { write_parameters(operation); });
      write_request_body("application/json", child(details, "body"));
      write_request_body("application/x-www-form-urlencoded", child(details, "form"));
      out_.object("responses", [&] {
        for (const YamlEntry& it : details.entries) {
          if (whole_number<int>(it.key)) write_response(it.key, it.value.text);
        }
        write_response("default", "Error The request failed.");
      });
    });
  }

  void write_parameters(const Operation& operation) {
    const YamlNode& details = *operation.details;
    for (const std::string& word : split_words(operation.path, "/}")) {
      if (!word.starts_with('{')) continue;
      const std::string name = word.substr(1);
      out_.object([&] { write_parameter("path", name, child(child(common_, "path"), name)); });
    }
    for (const char* location : {"query", "header"}) {
      for (const YamlEntry& it : child(details, location).entries)
        out_.object([&] { write_parameter(location, it.key, it.value); });
    }
    std::vector<std::string> sets = split_words(child(details, "with").text, " ");
    if (split_at(child(details, "200").text, ' ').first.ends_with('*'))
      sets.insert(sets.end(), {"columns", "list"});
    for (const std::string& set : sets) {
      for (const YamlEntry& it : child(child(common_, "query"), set).entries)
        out_.object([&] { out_.field("$ref", "#/components/parameters/" + it.key); });
    }
  }

  void write_parameter(std::string_view location, std::string_view name, const YamlNode& node) {
    const auto type_and_text = split_at(node.text, ' ');
    out_.field("name", name).field("in", location).field("description", type_and_text.second);
    if (location == "path") out_.field("required", true);
    out_.object("schema", [&] { write_type(out_, type_and_text.first); });
  }

  void write_request_body(std::string_view media_type, const YamlNode& schema) {
    if (schema.kind == YamlNode::Kind::kNull) return;
    out_.object("requestBody", [&] {
      out_.field("required", true);
      write_content(media_type, [&] { write_schema(out_, schema); });
    });
  }

  void write_response(std::string_view status, std::string_view notation) {
    const std::string_view type = split_at(notation, ' ').first;
    const std::string_view text = split_at(notation, ' ').second;
    out_.object(status, [&] {
      out_.field("description", text.empty() ? "Success." : text);
      if (type == "bytes") {
        write_content("application/octet-stream", [] {});
      } else if (type != "empty") {
        write_content("application/json", [&] { write_type(out_, type); });
      }
    });
  }

  template <typename Write>
  void write_content(std::string_view media_type, Write write_keywords) {
    out_.object("content",
                [&] { out_.object(media_type, [&] { out_.object("schema", write_keywords); }); });
  }

  JsonWriter& out_;
  const YamlNode common_ = load_embedded("common.yaml");
  const YamlNode routes_ = load_embedded("routes.yaml");
  const YamlNode schemas_ = load_embedded("schemas.yaml");
};

}  // namespace
}  // namespace openapi

std::string openapi_document(const Endpoints& endpoints) {
  return json_object([&](JsonWriter& out) { openapi::DocumentWriter(out).write(endpoints); });
}

}  // namespace leveret::server
