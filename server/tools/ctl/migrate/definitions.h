#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/tools/ctl/migrate/findings.h"
#include "server/tools/ctl/migrate/new_broker.h"

namespace leveret::ctl::migration {

// Copies the old broker's definitions to the new one. Functions throw Outage or Failure.
class Definitions {
 public:
  // The arguments must outlive this object.
  Definitions(const Settings& settings, const OldBroker& from, const NewBroker& to)
      : settings_(settings), old_(from), new_(to) {}

  // Changes nothing. Adds what an import would replace or leave out, and returns a summary.
  std::string preview(Findings* findings) const;
  // Imports the objects that are new or changed since the last call, so that it undoes no change
  // that was made in Leveret meanwhile. Returns the problems with those objects.
  std::vector<std::string> import_changes();
  // Whether it is time to call import_changes() again. A large broker is asked less often.
  bool is_due() const { return std::chrono::steady_clock::now() >= due_at_; }
  // Sentences about what import_changes() has changed or left alone. Each is returned once.
  std::vector<std::string> take_notes() { return std::exchange(notes_, {}); }
  // Makes the next import_changes() import this queue and its bindings again.
  void forget(const QueueName& queue);

 private:
  struct Object {
    std::string section, json;
    QueueName queue;  // that it declares or binds, if any
  };
  using Objects = std::vector<Object>;

  Objects read(Findings* findings) const;
  // The exported queues that are temporary are added to *left_out.
  void read_queues(const JsonFields& exported, Objects* objects,
                   std::set<QueueName>* left_out) const;
  bool is_wanted(const std::string& section, const JsonFields& row, Findings* findings) const;
  JsonFields send(const Objects& objects, bool dry_run) const;

  const Settings& settings_;
  const OldBroker& old_;
  const NewBroker& new_;
  std::map<QueueName, std::set<std::string>> imported_;  // section and JSON, by Object::queue
  std::vector<std::string> notes_;
  std::chrono::steady_clock::time_point due_at_;
};

}  // namespace leveret::ctl::migration
