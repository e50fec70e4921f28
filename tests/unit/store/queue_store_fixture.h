#pragma once

#include <cstddef>
#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "disk_words.h"
#include "queue/message_queue.h"
#include "store_rig.h"
#include "store_words.h"

namespace leveret::queue::store {

// A store on a fake disk, killed and started again at will.
class QueueStoreTest : public testing::Test {
 protected:
  StoreRig& rig() {
    if (!rig_) rig_ = std::make_unique<StoreRig>(disk_);
    return *rig_;
  }
  void kill() {
    rig_.reset();
    disk_.kill();
  }
  // The clock goes on.
  void restart_broker() {
    const sim::SimClock clock = rig().clock();
    kill();
    rig_ = std::make_unique<StoreRig>(disk_, 1000, clock);
  }
  void cut_power() {
    rig_.reset();
    Random random(1);
    disk_.crash(random, {FakeDisk::Unsynced::kNothing, false});
  }
  std::string on_disk(StoreId id) { return restart(disk_, false).queue(id); }
  std::size_t files(FileKind kind) { return count_files(disk_, kind); }
  // Gets and waits for the store as often as it takes.
  std::string get(StoreRig::Queue& queue) {
    for (int i = 0; i < 20; ++i) {
      const std::string got = queue.get();
      if (!got.empty()) return got;
      rig().settle_down();
    }
    return "";
  }

  // To queue 1, where it dies at once.
  StoreRig::Queue& publish_without_time(const MessageRef& message) {
    config::QueueSettings settings;
    settings.message_ttl_ms = 0;
    settings.dead_letter_exchange = "dead";
    StoreRig::Queue& queue = rig().queue(1, settings);
    Effects effects;
    queue.core().publish(message, 0, &effects);
    queue.execute(effects);
    return queue;
  }

  FakeDisk disk_;
  std::unique_ptr<StoreRig> rig_;
};

}  // namespace leveret::queue::store
