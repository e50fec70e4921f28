#include "server/management/prometheus/retained.h"

#include "server/core/retained/retained_store.h"

namespace leveret::server {

void write_retained_metrics(Exposition& out, const Loops& loops) {
  const RetainedStore& store = retained_store_of(loops);
  const RetainedUsage usage = store.usage();
  const auto by_vhost = [&](const char* name, const char* help,
                            std::uint64_t RetainedAmount::*field) {
    out.begin(name, help);
    for (const auto& [vhost, amount] : usage)
      out.sample(Exposition::labels({{"vhost", vhost}}), static_cast<double>(amount.*field));
  };
  by_vhost("leveret_mqtt_retained_messages", "Retained messages", &RetainedAmount::messages);
  by_vhost("leveret_mqtt_retained_bytes", "Size of the retained messages", &RetainedAmount::bytes);
  out.single("leveret_mqtt_retained_refused_total", "Retained messages that were not stored",
             store.refusals());
}

}  // namespace leveret::server
