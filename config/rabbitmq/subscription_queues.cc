#include "config/rabbitmq/subscription_queues.h"

#include <openssl/evp.h>

#include "protocol/base/base64.h"

namespace leveret::config {
namespace {

// In Erlang's external term format, a string is NIL_EXT if it is empty, and else STRING_EXT.
std::string external_term_of(std::string_view text) {
  if (text.empty()) return "j";
  return std::string{'k', static_cast<char>(text.size() >> 8), static_cast<char>(text.size())}
      .append(text);
}

}  // namespace

std::optional<std::string> mqtt_session_queue_for(std::string_view rabbitmq_queue) {
  if (!rabbitmq_queue.starts_with("mqtt-subscription-") ||
      !(rabbitmq_queue.ends_with("qos0") || rabbitmq_queue.ends_with("qos1")))
    return std::nullopt;
  std::string name(rabbitmq_queue);
  name.back() = '1';
  return name;
}

std::string rabbitmq_stomp_queue(std::string_view binding_key, std::string_view subscription_id) {
  // The version of the format, and the head of a tuple with two elements.
  const std::string term =
      "\x83h\x02" + external_term_of(binding_key) + external_term_of(subscription_id);
  std::string digest(16, '\0');
  if (EVP_Digest(term.data(), term.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr,
                 EVP_md5(), nullptr) != 1)
    return "";
  return "stomp-subscription-" + encode_base64url(digest).substr(0, 22);
}

}  // namespace leveret::config
