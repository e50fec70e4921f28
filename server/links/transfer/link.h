#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "server/links/amqp_client/amqp_client.h"
#include "server/links/transfer/link_context.h"

namespace leveret::server {

// The connection of one end of a link. It connects again after a failure, with a growing delay.
// Nothing here waits or throws. Used on the link's loop.
class LinkEnd {
 public:
  // `context` must outlive this object.
  LinkEnd(const LinkContext& context, bool is_destination);

  // Starts or continues an attempt that is due. True: it has just connected.
  bool connect();
  // Closes the connection. The next attempt starts after the delay, with the next URI.
  void fail(const std::string& why);
  // Ends the attempt, or begins to close the connection. The broker has `time` to answer.
  void close(std::chrono::milliseconds time = std::chrono::seconds(1));
  // As close(), and the next attempt starts without a delay.
  void reconnect();
  bool is_closed() const { return phase_ == Phase::kDown; }
  // Ends a step of the link: writes the output and continues to close. Returns when the next step
  // is due. `is_idle` gives the memory of the buffers back.
  LinkTime finish_step(bool is_idle);
  // The end does its job: clears problem() and resets the delay.
  void note_working();
  // Clears problem() and keeps the delay, so an end that fails right after connecting slows down.
  void clear_problem() { problem_.clear(); }

  // Null while there is no connection.
  AmqpClient* client() const { return phase_ == Phase::kOpen ? client_.get() : nullptr; }
  // The URI in use, or the next one to try.
  const Url& uri() const { return end_.uris[current_]; }
  // The last failure, or empty.
  const std::string& problem() const { return problem_; }
  // The name of the last connection to this broker.
  const std::string& local_name() const { return local_name_; }

 private:
  enum class Phase : std::uint8_t { kDown, kLookup, kConnect, kLogin, kPrepare, kOpen, kClosing };

  // These five throw when the attempt fails.
  void begin_attempt();
  void continue_lookup();
  void continue_connect();
  void log_in(ClientStream stream);
  void continue_login();

  void fail_attempt(const std::string& why);
  void continue_close();
  std::chrono::milliseconds connection_timeout() const;
  std::string describe(const std::string& why) const;
  void back_off();

  const LinkContext& context_;
  const bool is_destination_;
  const config::ShovelSettings::End& end_;
  Phase phase_ = Phase::kDown;
  std::shared_ptr<const TargetLookups::Result> lookup_;
  std::unique_ptr<Connector> connector_;
  std::unique_ptr<AmqpClient> client_;
  bool has_more_ = false;  // the next step is due at once
  std::size_t current_ = 0;
  // The URIs that have failed since the last delay, and their failures.
  std::size_t tried_ = 0;
  std::string attempt_problems_;
  std::string problem_;
  std::string local_name_;
  std::chrono::milliseconds delay_;
  LinkTime retry_at_, connected_at_;
  LinkTime deadline_;  // of kLookup and kClosing
};

}  // namespace leveret::server
