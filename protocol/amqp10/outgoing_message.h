#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/amqp10/sections.h"
#include "protocol/amqp10/stored_form.h"
#include "protocol/amqp10/writer.h"
#include "protocol/properties.h"

namespace leveret::protocol::amqp10 {

struct DeliveryFacts {
  std::string_view exchange = {};
  std::string_view routing_key = {};
  bool first_acquirer = true;
  std::uint32_t delivery_count = 0;
  // An MQTT response topic becomes an address of this exchange.
  std::string_view mqtt_exchange = "amq.topic";
  // The client discards a message after its absolute-expiry-time, without showing it to anybody.
  bool client_drops_expired = false;
  std::int64_t wall_ms = 0;  // the present time; needed only for such a client
  // Earlier deliveries, including those that the consumer has released.
  std::uint32_t acquired_count = 0;
};

// The bytes of a message, in this order.
struct EncodedMessage {
  std::size_t size() const { return before.size() + payload.size() + after.size(); }

  std::string_view before;   // valid until the next call of the OutgoingMessage
  std::string_view payload;  // the stored body, or empty
  std::string_view after;    // a part of the stored trailer, or empty
};

// Converts stored messages of any protocol to AMQP 1.0. It reuses its buffers, so keep one object
// for each thread.
//
// The bare message and the footer of a 1.0 publisher stay as they were. Headers that the broker has
// added or changed become message annotations. There are three exceptions:
// - A gather replaces reply-to, and its answer's correlation-id.
// - A user who moves another user's message removes user-id.
// - With `client_drops_expired`, a dead letter loses absolute-expiry-time, as it has lost its ttl.
class OutgoingMessage {
 public:
  EncodedMessage encode(const StoredForm& stored, const DeliveryFacts& facts);
  // For filters. The result is valid until the next call, and as long as the stored message.
  MessageMetadata metadata(const StoredForm& stored, std::string_view mqtt_exchange = "amq.topic");

 private:
  struct NamedHeader {
    std::string_view name;
    FieldValue value;
    std::uint32_t position = 0;
    bool is_sent = false;  // The trailer has its original.
  };

  void reset();
  // Fills headers_ with the wanted headers, sorted and without repeated names.
  void collect_headers(FieldTable table, bool (*wanted)(const FieldTable::Entry&));
  NamedHeader* find_header(std::string_view name);
  void write_annotations(const BasicProperties& properties, const Trailer& trailer,
                         const DeliveryFacts& facts, bool with_type);
  void write_stored_annotations(Writer& writer, const Trailer& trailer);
  void skip_headers_of_bare_message(const Trailer& trailer);
  // Writes nothing and returns false if the stored section is still right.
  bool write_changed_properties(const BasicProperties& properties, std::string_view section,
                                bool keeps_expiry = true);
  void write_converted_properties(const BasicProperties& properties,
                                  std::string_view mqtt_exchange);
  void write_application_properties(FieldTable table);

  std::string out_;
  std::string scratch_;
  FieldTableBuilder projected_;
  std::vector<NamedHeader> headers_;
};

}  // namespace leveret::protocol::amqp10
