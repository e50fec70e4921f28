#include "tests/sim/bodies.h"

#include <cstring>
#include <stdexcept>
#include <vector>

#include "protocol/properties.h"

namespace leveret::sim {
namespace {

char pattern(Id id, std::size_t at) {
  return static_cast<char>((id * 0x9E3779B97F4A7C15u + at * 0xBF58476D1CE4E5B9u) >> 56);
}

}  // namespace

std::string make_body(Id id, std::size_t size) {
  std::string body(size, '\0');
  const std::uint64_t length = size;
  std::memcpy(body.data(), &id, 8);
  std::memcpy(body.data() + 8, &length, 8);
  for (std::size_t i = kBodyMin; i < size; ++i) body[i] = pattern(id, i);
  return body;
}

std::optional<Id> read_body(std::string_view body) {
  if (body.size() < kBodyMin) return std::nullopt;
  Id id = 0;
  std::uint64_t length = 0;
  std::memcpy(&id, body.data(), 8);
  std::memcpy(&length, body.data() + 8, 8);
  if (length != body.size()) return std::nullopt;
  for (std::size_t i = kBodyMin; i < body.size(); ++i) {
    if (body[i] != pattern(id, i)) return std::nullopt;
  }
  return id;
}

Lineage lineage_of(const queue::Message& message) {
  const std::optional<Id> id = read_body(message.body());
  if (!id) throw std::runtime_error("a body is corrupt");
  Lineage lineage{*id};
  protocol::BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  if (!properties.headers || !properties.headers->find("x-death")) return lineage;
  std::vector<protocol::FieldTable> oldest_first;
  const auto deaths = properties.headers->find("x-death")->array();
  for (const auto& death : *deaths) oldest_first.insert(oldest_first.begin(), *death.table());
  for (const protocol::FieldTable& death : oldest_first) {
    lineage.parent = lineage.id;
    lineage.died_in = std::stoull(std::string(*death.find("queue")->string()));
    // The entry has the time, so a message that dies again after a crash makes another letter.
    lineage.id = lineage.id * 0x9E3779B97F4A7C15u + std::hash<std::string_view>{}(death.bytes());
  }
  return lineage;
}

}  // namespace leveret::sim
