#pragma once

#include <array>
#include <string_view>

namespace leveret::config {

inline constexpr std::string_view kAmqp10Plugin = "rabbitmq_amqp1_0";

// The RabbitMQ plugins whose features are built in, so that enabling them succeeds.
inline constexpr auto kBuiltInPlugins =
    std::to_array<std::string_view>({kAmqp10Plugin,
                                     "rabbitmq_auth_backend_cache",
                                     "rabbitmq_auth_backend_http",
                                     "rabbitmq_auth_backend_ldap",
                                     "rabbitmq_auth_backend_oauth2",
                                     "rabbitmq_auth_mechanism_ssl",
                                     "rabbitmq_consistent_hash_exchange",
                                     "rabbitmq_delayed_message_exchange",
                                     "rabbitmq_exchange_federation",
                                     "rabbitmq_federation",
                                     "rabbitmq_federation_common",
                                     "rabbitmq_federation_management",
                                     "rabbitmq_federation_prometheus",
                                     "rabbitmq_management",
                                     "rabbitmq_management_agent",
                                     "rabbitmq_message_deduplication",
                                     "rabbitmq_prometheus",
                                     "rabbitmq_queue_federation",
                                     "rabbitmq_random_exchange",
                                     "rabbitmq_recent_history_exchange",
                                     "rabbitmq_shovel",
                                     "rabbitmq_shovel_management",
                                     "rabbitmq_web_dispatch"});

}  // namespace leveret::config
