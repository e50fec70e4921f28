#pragma once

#include <memory>

#include "config/model/arguments.h"

namespace leveret::server {

// QueueSettings that usually share their memory with equal ones. The settings are large, and most
// queues have the same few. A change never affects another object, and invalidates references to
// the old value.
//
// Each object is used by one thread at a time. A copy may go to another thread.
class SharedQueueSettings {
 public:
  SharedQueueSettings() { *this = config::QueueSettings(); }
  SharedQueueSettings& operator=(config::QueueSettings settings);

  const config::QueueSettings& operator*() const { return *value_; }
  const config::QueueSettings* operator->() const { return value_.get(); }

  template <typename Field>
  void set(Field config::QueueSettings::*field, const Field& value) {
    config::QueueSettings changed = *value_;
    changed.*field = value;
    *this = changed;
  }

 private:
  std::shared_ptr<const config::QueueSettings> value_;
};

}  // namespace leveret::server
