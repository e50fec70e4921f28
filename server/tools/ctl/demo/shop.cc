#include "server/tools/ctl/demo/shop.h"

namespace leveret::ctl::demo {

// Every queue has a length limit, so a demo that is left running cannot fill the disk.
std::string_view shop_definitions() {
  return R"json({
"exchanges": [
  {"name": "orders", "type": "topic"},
  {"name": "risk", "type": "x-router", "arguments": {"x-control-queue": "risk.control"}},
  {"name": "payments", "type": "direct"},
  {"name": "inventory", "type": "topic"},
  {"name": "notifications", "type": "fanout"},
  {"name": "dead-letters", "type": "topic"}],
"queues": [
  {"name": "orders.new", "arguments": {
    "x-queue-type": "quorum", "x-dead-letter-exchange": "dead-letters"}},
  {"name": "orders.history", "arguments": {
    "x-queue-type": "stream", "x-max-length-bytes": 20000000,
    "x-stream-max-segment-size-bytes": 2000000}},
  {"name": "orders.packing", "arguments": {"x-group-by": "body.customer"}},
  {"name": "orders.dead"},
  {"name": "invoices.pdf", "arguments": {"x-consumer-timeout": 0}},
  {"name": "shipping.labels"},
  {"name": "risk.review"},
  {"name": "risk.export"},
  {"name": "risk.vip"},
  {"name": "risk.control"},
  {"name": "payments.capture", "arguments": {
    "x-queue-type": "quorum", "x-dead-letter-exchange": "dead-letters"}},
  {"name": "payments.retry", "arguments": {
    "x-message-ttl": 30000, "x-dead-letter-exchange": "payments",
    "x-dead-letter-routing-key": "payment.capture"}},
  {"name": "payments.refund"},
  {"name": "payments.dead"},
  {"name": "stock.reserve"},
  {"name": "stock.reorder"},
  {"name": "search.index"},
  {"name": "email.send", "arguments": {
    "x-delayed-retry-type": "all", "x-delayed-retry-min": 10000, "x-delivery-limit": 2,
    "x-dead-letter-exchange": "dead-letters", "x-dead-letter-routing-key": "email.bounced"}},
  {"name": "email.dead"},
  {"name": "sms.send", "arguments": {"x-max-length": 25}},
  {"name": "push.send", "arguments": {"x-message-ttl": 600000}}],
"bindings": [
  {"source": "orders", "destination": "orders.new", "routing_key": "order.created.*"},
  {"source": "orders", "destination": "orders.history", "routing_key": "order.#"},
  {"source": "orders", "destination": "orders.packing", "routing_key": "order.paid.*"},
  {"source": "orders", "destination": "invoices.pdf", "routing_key": "order.paid.*"},
  {"source": "orders", "destination": "shipping.labels", "routing_key": "order.paid.*"},
  {"source": "orders", "destination": "risk", "destination_type": "exchange",
   "routing_key": "order.created.*"},
  {"source": "risk", "destination": "risk.review",
   "arguments": {"x-rule": "body.total > 500", "x-priority": 10}},
  {"source": "risk", "destination": "risk.export",
   "arguments": {"x-rule": "body.country NOT IN ('DE', 'FR')"}},
  {"source": "payments", "destination": "payments.capture", "routing_key": "payment.capture"},
  {"source": "payments", "destination": "payments.retry", "routing_key": "payment.retry"},
  {"source": "payments", "destination": "payments.refund", "routing_key": "payment.refund"},
  {"source": "inventory", "destination": "stock.reserve", "routing_key": "stock.reserved"},
  {"source": "inventory", "destination": "stock.reorder", "routing_key": "stock.low"},
  {"source": "inventory", "destination": "search.index", "routing_key": "stock.*"},
  {"source": "notifications", "destination": "email.send"},
  {"source": "notifications", "destination": "sms.send"},
  {"source": "notifications", "destination": "push.send"},
  {"source": "dead-letters", "destination": "orders.dead", "routing_key": "order.#"},
  {"source": "dead-letters", "destination": "payments.dead", "routing_key": "payment.#"},
  {"source": "dead-letters", "destination": "email.dead", "routing_key": "email.#"}],
"policies": [
  {"name": "bounded", "pattern": ".*", "apply-to": "queues", "definition": {"max-length": 10000}}]
})json";
}

std::span<const Feed> shop_feeds() {
  static constexpr std::string_view kOrder =
      R"({"order":%n%,"customer":"%ada|bob|chen|dana|emil|fay%","total":%8-800%,)"
      R"("country":"%DE|DE|FR|FR|US|JP%","express":%false|false|true%,)"
      R"("tags":["%new|returning|returning|vip%"],)"
      R"("items":[{"sku":"SKU-%100-140%","count":%1-4%}]})";
  static constexpr std::string_view kPayment = R"({"order":%n%,"amount":%8-800%,"card":"valid"})";
  static constexpr std::string_view kStock = R"({"sku":"SKU-%100-140%","left":%0-60%})";
  static constexpr Feed kFeeds[] = {
      {"web-checkout", "orders", "order.created.%web|app%", kOrder, 400, 20},
      {"web-checkout", "orders", "order.paid.%web|app%", kOrder, 800, 15},
      {"order-service", "payments", "payment.capture", kPayment, 700},
      {"order-service", "payments", "payment.capture",
       R"({"order":%n%,"amount":%8-800%,"card":"expired"})", 15'000, 12},
      {"order-service", "payments", "payment.refund", kPayment, 4000},
      {"payment-worker", "payments", "payment.retry", kPayment, 4000, 3},
      {"warehouse", "inventory", "stock.%reserved|reserved|reserved|low%", kStock, 600},
      // No binding matches these keys.
      {"legacy-erp", "inventory", "%stok.low|stock.level.changed%", kStock, 3000, 4},
      {"notifier", "notifications", "", R"({"order":%n%,"to":"%ada|bob|chen%@example.com"})", 1000,
       30},
      {"notifier", "notifications", "", R"({"order":%n%,"to":"nobody@example.invalid"})", 12'000,
       2},
      {"risk-desk", "", "risk.control",
       R"({"op":"subscribe","queue":"risk.vip","rule":"'vip' IN body.tags","ttl":600000})",
       120'000},
      // The router refuses this one, because == is no operator.
      {"risk-desk", "", "risk.control",
       R"({"op":"subscribe","queue":"risk.review","rule":"body.country == 'JP'"})", 45'000}};
  return kFeeds;
}

std::span<const Worker> shop_workers() {
  static constexpr Worker kWorkers[] = {
      {"order-service", "orders.new"},
      {"analytics", "orders.history"},
      {"warehouse", "orders.packing", 500},
      {"warehouse", "stock.reserve"},
      {"warehouse", "stock.reorder"},
      {"invoice-renderer", "invoices.pdf", Worker::kNeverAcks},
      {"courier", "shipping.labels", 0, "", false, "body.express"},
      {"post-office", "shipping.labels", 0, "", false, "NOT body.express"},
      {"risk-desk", "risk.review"},
      {"risk-desk", "risk.export"},
      {"risk-desk", "risk.vip"},
      {"payment-worker", "payments.capture", 0, "expired"},
      {"payment-worker", "payments.refund"},
      {"search-indexer", "search.index", 200},
      {"mailer", "email.send", 0, "example.invalid", true},
      {"push-gateway", "push.send"}};
  return kWorkers;
}

std::string_view shop_tour() {
  return R"(The shop has these problems for you to find:
  sms.send       is full, and drops its oldest messages.
  inventory      gets messages from legacy-erp that match no binding.
  invoices.pdf   has a consumer that never acknowledges.
  payments.dead  collects the payments that payment-worker rejects.
  risk           refuses a control message whose rule has a syntax error.
)";
}

}  // namespace leveret::ctl::demo
