#pragma once

#include <functional>
#include <string>

namespace leveret::server::mqtt {

// A part of each loop, through which the control loop tells the MQTT front end about sessions.
struct SessionListener {
  // Runs on the loop of the client id, when its routes show the deletion of the session's queue. A
  // new session of that id may have begun by then.
  std::function<void(const std::string& vhost, const std::string& client_id)> on_deleted;
};

}  // namespace leveret::server::mqtt
