#pragma once

#include <functional>
#include <optional>
#include <string>

#include "server/links/link_loops/link_loops.h"
#include "server/links/transfer/maker.h"
#include "server/runtime/loop/latest.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// What links need from the broker.
struct LinkServices {
  Loops& loops;
  LinkLoops& link_loops;
  const Latest<Users>& users;
  std::function<std::string()> cluster_name = {};  // any thread
};

// What the parts of one shovel or federation link share. It never changes. A federation link
// describes its ends with the settings of a shovel.
struct LinkContext {
  // As of now.
  ShovelRights rights() const { return {parameter, *services.users.get()}; }

  LinkServices services;
  LinkWaker waker;
  config::ParameterDefinition parameter;  // the link acts as its maker
  config::ShovelSettings settings;
  std::string connection_name;
  std::string fixed_queue = {};   // of the destination; see ClientContext::fixed_queue()
  bool stores_transient = false;  // see ClientContext::stores_transient()
  // If there is one, its maker must be allowed to use the two ends as well.
  std::optional<config::ParameterDefinition> second_parameter = {};
  // What errors call the two ends.
  const char* source_word = "source";
  const char* destination_word = "destination";
  std::string own_queue = {};  // for a local src-exchange; see shovel_queues.h
};

}  // namespace leveret::server
