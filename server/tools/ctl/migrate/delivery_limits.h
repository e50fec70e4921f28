#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/migrate/new_broker.h"

// RabbitMQ 4 gives quorum queues a delivery limit that no definition shows. A policy carries it
// over, because an added argument would make the declarations of clients fail.
namespace leveret::ctl::migration {

inline constexpr std::int64_t kDefaultDeliveryLimit = 20;
// Begins the names of those policies.
inline constexpr std::string_view kDeliveryLimitPolicy = "migrated-delivery-limit-";

// The limit that `original` has by default and its copy in Leveret lacks.
std::optional<std::int64_t> missing_delivery_limit(const OldBroker& from,
                                                   const QueueFacts& original,
                                                   const QueueFacts& copy);
// Adds policies for exactly these queues. They merge with other policies, and yield to them.
// Throws Outage or Failure.
void set_delivery_limit(const NewBroker& to, const std::string& vhost,
                        const std::vector<std::string>& queues, std::int64_t limit);

}  // namespace leveret::ctl::migration
