#pragma once

#include <utility>
#include <vector>

#include "queue/store/queue_store.h"

namespace leveret::queue::store {

// One message for several queues is one record: what queues append during this scope belongs
// together. Scopes nest, since a dead letter is published while another message is. The journal is
// not written while a record is open, so the end of the scope closes it on every path.
class OpenRecord {
 public:
  // `message` must outlive the scope.
  OpenRecord(QueueStore& store, const MessageRef& message) : store_(&store), message_(message) {
    store.begin_record();
  }
  OpenRecord(const OpenRecord&) = delete;
  OpenRecord& operator=(const OpenRecord&) = delete;
  ~OpenRecord() {
    if (store_ != nullptr) close();
  }

  // One of the following two may end the record early.

  // True if there was anything to append: a confirm waits for what this turn writes.
  bool close() { return std::exchange(store_, nullptr)->end_record(message_); }
  // Returns the places for QueueStore::write_held() and release(), and writes nothing. `apart`:
  // whether something that belongs to the message stands in another record.
  // The result is valid until the next record begins.
  const std::vector<MessageTarget>& hold(bool* apart = nullptr) {
    return std::exchange(store_, nullptr)->hold_record(apart);
  }

 private:
  QueueStore* store_;  // null: ended
  const MessageRef& message_;
};

}  // namespace leveret::queue::store
