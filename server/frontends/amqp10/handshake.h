#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/amqp10/frame.h"
#include "server/frontends/amqp10/errors.h"

namespace leveret::server::amqp10 {

class Amqp10Connection;

// What the handshake has established so far.
struct Agreement {
  std::string mechanism;
  std::string container_id;
  std::string client_properties;  // a field table
  std::uint32_t incoming_frame_max = 0;
  std::uint32_t outgoing_frame_max = wire::kMinMaxFrameSize;
  std::uint16_t channel_max = 0;
  bool is_qpid_jms = false;
  bool is_sole_connection = false;  // of its container_id, as JMS requires for a client ID
  // As each side has announced it. 0: none.
  std::uint32_t client_idle_timeout_ms = 0;
  std::uint32_t broker_idle_timeout_ms = 0;
};

// From the first protocol header through SASL to an open vhost. It is a member of its connection,
// and used on that loop.
class Handshake {
 public:
  explicit Handshake(Amqp10Connection& connection);

  const Agreement& agreement() const { return agreement_; }
  bool expects_header() const { return stage_ == Stage::kSaslHeader || stage_ == Stage::kHeader; }
  void on_header(std::string_view header);
  void on_frame(wire::FrameType type, const wire::Value& performative);
  // A close must follow an open, so this sends one if necessary. False: the client gets neither.
  bool prepare_close();

 private:
  enum class Stage : std::uint8_t { kSaslHeader, kSaslInit, kSaslResponse, kHeader, kOpen, kDone };

  void on_sasl_init(const wire::SaslInit& init);
  void log_in(std::string_view response);
  void refuse_login(const std::string& reason, wire::SaslCode code);
  void on_open(const wire::Open& open);
  void open_vhost(const std::string& vhost);
  void send_open();

  Amqp10Connection& connection_;
  Agreement agreement_;
  Stage stage_ = Stage::kSaslHeader;
  bool explains_refusal_ = true;
};

}  // namespace leveret::server::amqp10
