#include "server/links/federation/link_plan.h"

#include <cstddef>
#include <fmt/format.h>
#include <tuple>

#include "protocol/base/crypto.h"
#include "server/links/transfer/link_source.h"

namespace leveret::server {
namespace {

constexpr std::size_t kLinkDigestDigits = 16;

std::string link_digest(const std::string& text) {
  return encode_hex(sha256(text)).substr(0, kLinkDigestDigits);
}

}  // namespace

std::string LinkPlan::link_queue(const std::string& upstream_vhost) const {
  // The link's exchange has this name and two more characters.
  constexpr std::size_t kLongest = UINT8_MAX - 2;
  std::string queue = "federation: " + upstream_name() + " -> " + cluster_name;
  if (upstream_vhost != vhost) queue += ":" + vhost;
  if (upstream_vhost != vhost || upstream_name() != name) queue += ":" + name;
  if (queue.size() <= kLongest) return queue;
  // The cut must not split a UTF-8 character.
  std::size_t kept = kLongest - kLinkDigestDigits;
  while ((static_cast<unsigned char>(queue[kept]) & 0xC0U) == 0x80U) --kept;
  return queue.substr(0, kept) + link_digest(queue);
}

std::string LinkPlan::key() const {
  return (is_queue() ? "q" : "e") + name + '\0' + upstream->parameter.name + '\0' + upstream_name();
}

std::string LinkPlan::id() const {
  return link_digest(vhost + '\0' + key());
}

std::string LinkPlan::description() const {
  return fmt::format("federation of {} '{}' in vhost '{}' from upstream '{}'",
                     is_queue() ? "queue" : "exchange", name, vhost, upstream->parameter.name);
}

bool LinkPlan::operator==(const LinkPlan& other) const {
  const auto fields = [](const LinkPlan& it) {
    return std::tie(it.upstream->parameter, it.upstream->overrides, it.upstream->set, it.policy,
                    it.cluster_name, it.vhost, it.name, it.arguments, it.exchange_type, it.queue_id,
                    it.durable, it.auto_delete, it.is_stopped);
  };
  return fields(*this) == fields(other);
}

}  // namespace leveret::server
